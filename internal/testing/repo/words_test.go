//go:build lint

package repo

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strings"
	"testing"
)

// TestNoCodeDecidesByWords keeps a change of wording from changing behaviour. Only package problem may look into the
// text of a Fix or a What, to lay it out.
func TestNoCodeDecidesByWords(t *testing.T) {
	for _, path := range allFiles(t) {
		isExempt := strings.HasSuffix(path, "_test.go") || strings.HasPrefix(path, "internal/base/problem/")
		if !mustBePlain(path) || isExempt {
			continue
		}
		for _, line := range findUsesOfWords(t, path, readFile(t, path)) {
			t.Errorf("%s:%d: the text of a message is searched or rewritten; decide by a typed cause in Err, "+
				"or use a method of Problem", path, line)
		}
	}
}

// findUsesOfWords returns the lines of a Go file that search, cut, rewrite or compare the text of a Fix or a What. It
// allows a comparison with "", and one of two problems.
func findUsesOfWords(t *testing.T, path, text string) (lines []int) {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, text, parser.SkipObjectResolution)
	must(t, err)
	for node := range ast.Preorder(file) {
		if usesWords(node) {
			lines = append(lines, files.Position(node.Pos()).Line)
		}
	}
	return slices.Compact(lines)
}

func usesWords(node ast.Node) bool {
	switch node := node.(type) {
	case *ast.CallExpr:
		return looksIntoText(node.Fun) && slices.ContainsFunc(node.Args, hasMessage)
	case *ast.BinaryExpr:
		isComparison := node.Op == token.EQL || node.Op == token.NEQ
		return isComparison && isMessage(node.X) != isMessage(node.Y) && !isEmptyString(node.X) && !isEmptyString(node.Y)
	case *ast.SwitchStmt:
		return isMessage(node.Tag)
	case *ast.SliceExpr:
		return isMessage(node.X)
	case *ast.IndexExpr:
		return isMessage(node.X)
	}
	return false
}

// looksIntoText reports whether a function is one of package strings, bytes or regexp, or a method of a Replacer or a
// Regexp. Joining texts looks into none of them.
func looksIntoText(function ast.Expr) bool {
	selector, ok := function.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	name := selector.Sel.Name
	if pkg, ok := selector.X.(*ast.Ident); ok && slices.Contains([]string{"strings", "bytes", "regexp"}, pkg.Name) {
		return name != "Join"
	}
	hasVerb := func(verb string) bool { return strings.HasPrefix(name, verb) }
	return slices.ContainsFunc([]string{"Replace", "Match", "Find", "Split"}, hasVerb)
}

func hasMessage(e ast.Expr) bool {
	for node := range ast.Preorder(e) {
		if isMessage(node) {
			return true
		}
	}
	return false
}

func isMessage(node ast.Node) bool {
	selector, ok := node.(*ast.SelectorExpr)
	return ok && (selector.Sel.Name == "Fix" || selector.Sel.Name == "What")
}

func isEmptyString(e ast.Expr) bool {
	literal, ok := e.(*ast.BasicLit)
	return ok && literal.Value == `""`
}

func TestFindUsesOfWords(t *testing.T) {
	for code, isFound := range map[string]bool{
		`_ = strings.Contains(p.Fix, advice)`:          true,
		`_ = strings.HasPrefix(line, p.What)`:          true,
		`p.Fix = strings.TrimSpace(p.Fix + line)`:      true,
		`_ = strings.NewReplacer(a, b).Replace(p.Fix)`: true,
		`_ = pattern.MatchString(s.outage.What)`:       true,
		`_ = bytes.Contains([]byte(p.Fix), b)`:         true,
		`_ = p.Fix == advice`:                          true,
		`_ = "a leader" != p.What`:                     true,
		`switch p.What {}`:                             true,
		`_ = p.Fix[:3]`:                                true,

		`_ = p.Fix == ""`:                          false,
		`_ = p.What == other.What`:                 false,
		`p.AddFix(line)`:                           false,
		`p.Fix = "first " + p.Fix`:                 false,
		`_ = strings.Join([]string{a, p.Fix}, "")`: false,
		`_ = strings.Contains(name, "Fix")`:        false,
		`switch {}`:                                false,
	} {
		found := findUsesOfWords(t, "a.go", fmt.Sprintf("package a\nfunc _() {\n%s\n}\n", code))
		if slices.Equal(found, []int{3}) != isFound {
			t.Errorf("%s: found the lines %v", code, found)
		}
	}
}
