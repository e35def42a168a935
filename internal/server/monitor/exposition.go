package monitor

import (
	"bytes"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// exposition is a text in the format of Prometheus. The samples of a metric follow its family.
type exposition struct {
	bytes.Buffer
	name string // of the current family
}

const (
	gauge   = "gauge"
	counter = "counter"
)

// family begins a metric. name and help are not escaped.
func (e *exposition) family(name, kind, help string) {
	e.name = name
	fmt.Fprintf(e, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, kind)
}

// value adds a sample to the family. labels are names and values in turn.
func (e *exposition) value(v float64, labels ...string) {
	var list []string
	for i := 0; i < len(labels); i += 2 {
		value := labelEscapes.Replace(strings.ToValidUTF8(labels[i+1], "\uFFFD"))
		list = append(list, fmt.Sprintf(`%s="%s"`, labels[i], value))
	}
	e.WriteString(e.name)
	if len(list) > 0 {
		e.WriteString("{" + strings.Join(list, ",") + "}")
	}
	format := byte('g')
	if v == math.Trunc(v) && math.Abs(v) < 1<<53 {
		format = 'f'
	}
	e.WriteString(" " + strconv.FormatFloat(v, format, -1, 64) + "\n")
}

var labelEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)

// one adds a metric with one sample.
func (e *exposition) one(name, kind, help string, v float64) {
	e.family(name, kind, help)
	e.value(v)
}
