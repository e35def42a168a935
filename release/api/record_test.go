package api

import (
	"fmt"
	"go/format"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// placeholder stands for the module path in recordings.
const placeholder = "MODULE"

// unnamedResult matches the name that the compiler gives to the result of a function that ranges over a function.
var unnamedResult = regexp.MustCompile(`#rv\d+ `)

// recordAPI writes the exported declarations of a checkout as Go source. Unlike the export data that the apidiff
// command stores, source can be reviewed, and every later release of Go reads it.
func recordAPI(t *testing.T, checkout string) {
	m, dir := load(t, checkout), filepath.Join(released, filepath.Base(checkout), "api")
	must(t, os.MkdirAll(dir, 0o755))
	for _, name := range public {
		d := declarations{pkg: m.pkg(t, name), imports: map[string]bool{}}
		var body string
		for _, symbol := range d.pkg.Scope().Names() {
			if o := d.pkg.Scope().Lookup(symbol); o.Exported() {
				body += d.object(o) + "\n"
			}
		}
		head := "package " + name + "\n"
		for _, path := range slices.Sorted(maps.Keys(d.imports)) {
			head += fmt.Sprintf("import %q\n", strings.Replace(path, m.path, placeholder, 1))
		}
		source, err := format.Source([]byte(head + unnamedResult.ReplaceAllString(body, "")))
		must(t, err)
		must(t, os.WriteFile(filepath.Join(dir, name+".txt"), source, 0o644))
	}
}

// declarations prints the declarations of a package, and collects their imports.
type declarations struct {
	pkg     *types.Package
	imports map[string]bool
}

func (d declarations) qualifier(p *types.Package) string {
	if p == d.pkg {
		return ""
	}
	d.imports[p.Path()] = true
	return p.Name()
}

func (d declarations) typ(t types.Type) string { return types.TypeString(t, d.qualifier) }

func (d declarations) object(o types.Object) string {
	switch o := o.(type) {
	case *types.Const:
		text, _, _ := strings.Cut(types.ObjectString(o, d.qualifier), " untyped ")
		return text + " = " + o.Val().ExactString()
	case *types.TypeName:
		if named, ok := o.Type().(*types.Named); ok {
			return d.named(named)
		}
	}
	return types.ObjectString(o, d.qualifier)
}

func (d declarations) named(t *types.Named) string {
	text := "type " + t.Obj().Name() + " " + d.underlying(t)
	for m := range t.Methods() {
		if m.Exported() {
			signature := strings.TrimPrefix(d.typ(m.Type()), "func")
			text += fmt.Sprintf("\nfunc (%s) %s%s", d.typ(m.Signature().Recv().Type()), m.Name(), signature)
		}
	}
	return text
}

func (d declarations) underlying(t *types.Named) string {
	s, ok := t.Underlying().(*types.Struct)
	if !ok {
		return d.typ(t.Underlying())
	}
	text := "struct {\n"
	for f := range s.Fields() {
		if f.Exported() && f.Embedded() {
			text += d.typ(f.Type()) + "\n"
		} else if f.Exported() {
			text += f.Name() + " " + d.typ(f.Type()) + "\n"
		}
	}
	if !types.Comparable(s) {
		text += "_ func() // not comparable\n"
	}
	return text + "}"
}
