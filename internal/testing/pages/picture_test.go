package pages

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const picture = docs + "benchmarks.svg"

// pictured are the rows that the picture shows.
var pictured = []string{
	"longest stall of a producer after a broker crashes",
	"failover after a controller crashes",
	"restart with a week of log",
	"memory of an idle controller",
	"`format`",
}

// benchmarks.svg and the README show figures of benchmarks.md.
func TestPicture(t *testing.T) {
	page := read(t, docs+"benchmarks.md")
	drawn := draw(t, page)
	if *update {
		check(t, os.WriteFile(picture, []byte(drawn), 0o644))
	}
	if read(t, picture) != drawn {
		t.Errorf("%s does not show the figures of benchmarks.md. To draw it again, run make docs", picture)
	}
	shown := comparison.FindAllString(read(t, readme), -1)
	if len(shown) == 0 {
		t.Error("the README has no figures")
	}
	for _, row := range shown {
		if !strings.Contains(page, row) {
			t.Errorf("the README has %s, but benchmarks.md has not", row)
		}
	}
}

// comparison is the start of a row with a time or a size for kstorage and for Apache Kafka.
var comparison = regexp.MustCompile(`(?m)^\| ([^|]+) \| ([\d.]+) (ms|MiB) \| ([\d.]+) (?:ms|MiB)[^|]*\|`)

// The colours have enough contrast on the picture's own background, which is dark if the reader prefers that. They
// are no CSS variables, which librsvg paints black. The labels also fit in DejaVu Sans, the widest usual fallback.
const pictureHead = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 910 %[1]d" width="910" height="%[1]d" role="img">
<title>kstorage beside Apache Kafka: shorter bars are better</title>
<style>
text { font-family: Helvetica, Arial, sans-serif; font-size: 15px; fill: #1f2328 }
text.ours { font-weight: bold }
.back { fill: #fff }
.ours { fill: #0969da }
.kafka { fill: #afb8c1 }
@media (prefers-color-scheme: dark) {
  text { fill: #e6edf3 }
  .back { fill: #0d1117 }
  .ours { fill: #58a6ff }
  .kafka { fill: #59636e }
}
</style>
<rect class="back" width="100%%" height="100%%" rx="8"/>
<rect class="ours" x="400" y="18" width="14" height="14"/><text class="ours" x="420" y="30">kstorage</text>
<rect class="kafka" x="510" y="18" width="14" height="14"/><text x="530" y="30">Apache Kafka</text>
`

// draw returns a picture with a pair of bars for each pictured row. Each pair has its own scale.
func draw(t *testing.T, page string) string {
	const top, row, longest = 50, 50, 400
	rows := slices.DeleteFunc(comparison.FindAllStringSubmatch(page, -1), func(m []string) bool {
		return !slices.Contains(pictured, m[1])
	})
	if len(rows) != len(pictured) {
		t.Fatalf("benchmarks.md has %d of the rows %q", len(rows), pictured)
	}
	var b strings.Builder
	fmt.Fprintf(&b, pictureHead, top+row*len(rows)+5)
	for i, m := range rows {
		ours, err := strconv.ParseFloat(m[2], 64)
		check(t, err)
		kafka, err := strconv.ParseFloat(m[4], 64)
		check(t, err)
		y, width := top+row*i, max(2, int(longest*ours/kafka))
		fmt.Fprintf(&b, `<text x="385" y="%d" text-anchor="end">%s</text>`+"\n", y+23, strings.ReplaceAll(m[1], "`", ""))
		fmt.Fprintf(&b, `<rect class="ours" x="400" y="%d" width="%d" height="16"/>`, y, width)
		fmt.Fprintf(&b, `<text class="ours" x="%d" y="%d">%g %s</text>`+"\n", 408+width, y+13, ours, m[3])
		fmt.Fprintf(&b, `<rect class="kafka" x="400" y="%d" width="%d" height="16"/>`, y+18, longest)
		fmt.Fprintf(&b, `<text x="%d" y="%d">%g %s</text>`+"\n", 408+longest, y+31, kafka, m[3])
	}
	return b.String() + "</svg>\n"
}
