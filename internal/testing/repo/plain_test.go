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

// habit is a dense way to write Go. Its text says what is wrong, and what to do.
type habit string

const (
	changeInHead   habit = "the head of an if or switch changes state; move that statement to a line of its own"
	mixedOperators habit = "&& and || are mixed; give the && part a name, or put it in parentheses"
)

// denseLine is a line that has a habit.
type denseLine struct {
	line  int
	habit habit
}

// TestPlainCode refuses two habits that make a reader miss what a line does.
func TestPlainCode(t *testing.T) {
	for _, path := range allFiles(t) {
		if !mustBePlain(path) {
			continue
		}
		for _, dense := range findDenseLines(t, path, readFile(t, path)) {
			t.Errorf("%s:%d: %s", path, dense.line, dense.habit)
		}
	}
}

// mustBePlain reports whether a file is code of the product, or a test beside that code.
func mustBePlain(path string) bool {
	return strings.HasSuffix(path, ".go") && !strings.Contains(path, "testdata/") && !outsideProduct.MatchString(path)
}

// findDenseLines returns the lines of a Go file that have a habit.
func findDenseLines(t *testing.T, path, text string) []denseLine {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, text, parser.SkipObjectResolution)
	must(t, err)

	var found []denseLine
	report := func(pos token.Pos, h habit) {
		dense := denseLine{line: files.Position(pos).Line, habit: h}
		if !slices.Contains(found, dense) {
			found = append(found, dense)
		}
	}
	for node := range ast.Preorder(file) {
		if head := initStatement(node); head != nil && !isDeclaration(head) {
			report(head.Pos(), changeInHead)
		}
		if or, ok := node.(*ast.BinaryExpr); ok && mixesOperators(or) {
			report(or.OpPos, mixedOperators)
		}
	}
	return found
}

// initStatement returns the statement before the semicolon in the head of an if or switch, or nil.
func initStatement(node ast.Node) ast.Stmt {
	switch node := node.(type) {
	case *ast.IfStmt:
		return node.Init
	case *ast.SwitchStmt:
		return node.Init
	case *ast.TypeSwitchStmt:
		return node.Init
	}
	return nil
}

// isDeclaration reports whether a statement uses :=. A head has its own scope, so there := assigns to no existing
// variable.
func isDeclaration(statement ast.Stmt) bool {
	assignment, ok := statement.(*ast.AssignStmt)
	return ok && assignment.Tok == token.DEFINE
}

// mixesOperators reports whether e is an || with a bare && as an operand. The reverse cannot be written without
// parentheses, because && binds more tightly.
func mixesOperators(e *ast.BinaryExpr) bool {
	return e.Op == token.LOR && (isAnd(e.X) || isAnd(e.Y))
}

func isAnd(e ast.Expr) bool {
	binary, ok := e.(*ast.BinaryExpr)
	return ok && binary.Op == token.LAND
}

func TestFindDenseLines(t *testing.T) {
	const plain habit = ""
	for _, test := range []struct {
		code string
		want habit
	}{
		{"if x = f(); x > 0 {}", changeInHead},
		{"if err = f(); err != nil {}", changeInHead},
		{"if s.n += 2; s.n > 9 {}", changeInHead},
		{"if i++; i > 9 {}", changeInHead},
		{"if f(); ok {}", changeInHead},
		{"if c <- 1; ok {}", changeInHead},
		{"if a {} else if x = f(); x > 0 {}", changeInHead},
		{"switch x = f(); {}", changeInHead},
		{"switch x = f(); x.(type) {}", changeInHead},
		{"go func() { if x = f(); ok {} }()", changeInHead},

		{"if a && b || c {}", mixedOperators},
		{"if a || b && c {}", mixedOperators},
		{"for a || b || c && d {}", mixedOperators},
		{"return a && b || c && d || e && f", mixedOperators},
		{"ok := !(a || b && c)", mixedOperators},
		{"switch { case f(a && b || c): }", mixedOperators},

		{"if err := f(); err != nil {}", plain},
		{"if v, ok := m[k]; ok {}", plain},
		{"switch x := f(); x {}", plain},
		{"switch x := x.(type) {}", plain},
		{"for i = 0; i < 9; i++ {}", plain},
		{"if a && b && c {}", plain},
		{"if a || b || c {}", plain},
		{"if (a && b) || c {}", plain},
		{"if a && (b || c) {}", plain},
		{"if a || f(b && c) {}", plain},
		{`s := "a && b || c" // if x = f(); ok`, plain},
	} {
		var want []denseLine
		if test.want != plain {
			want = []denseLine{{line: 3, habit: test.want}}
		}
		got := findDenseLines(t, "a.go", fmt.Sprintf("package a\nfunc _() {\n%s\n}\n", test.code))
		if !slices.Equal(got, want) {
			t.Errorf("%s: found %v, want %v", test.code, got, want)
		}
	}
}

func TestMustBePlain(t *testing.T) {
	for path, want := range map[string]bool{
		"cmd/kstorage/main.go":                         true,
		"internal/tools/health/stop_test.go":           true,
		"internal/tools/rendezvous/doc.go":             true,
		"internal/tools/client/testdata/client.config": false,
		"internal/kraft/raft/core.go":                  true,
		"format/format.go":                             true,
		"interop/doc.go":                               false,
	} {
		if got := mustBePlain(path); got != want {
			t.Errorf("%s: %v, want %v", path, got, want)
		}
	}
}
