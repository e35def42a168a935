package main

import (
	"strings"
	"testing"
)

func TestReport(t *testing.T) {
	const events = `
{"Action":"build-output","Output":"b.go:1:1: syntax error\n"}
{"Action":"output","Package":"empty","Output":"?   \tempty\t[no test files]\n"}
{"Action":"skip","Package":"empty"}
{"Action":"run","Package":"p","Test":"TestA"}
{"Action":"output","Package":"p","Test":"TestA","Output":"    a_test.go:1: noise\n"}
{"Action":"pass","Package":"p","Test":"TestA/quick","Elapsed":0.5}
{"Action":"pass","Package":"p","Test":"TestA/slow","Elapsed":12}
{"Action":"output","Package":"p","Test":"TestA/rare","Output":"    a_test.go:2: sweep: the way to run it\n"}
{"Action":"output","Package":"p","Test":"TestA/rare","Output":"--- SKIP: TestA/rare (0.00s)\n"}
{"Action":"skip","Package":"p","Test":"TestA/rare"}
{"Action":"pass","Package":"p","Test":"TestA","Elapsed":0}
{"Action":"output","Package":"p","Test":"TestB","Output":"=== RUN   TestB\n"}
{"Action":"output","Package":"p","Test":"TestB","Output":"    a_test.go:3: got 1, want 2\n"}
{"Action":"fail","Package":"p","Test":"TestB","Elapsed":1}
{"Action":"run","Package":"p","Test":"TestC"}
{"Action":"output","Package":"p","Test":"TestC","Output":"panic: test timed out\n"}
{"Action":"output","Package":"p","Output":"FAIL\tp\t60s\n"}
{"Action":"fail","Package":"p","Elapsed":60}
`
	const want = `b.go:1:1: syntax error
PASS   12.0s TestA/slow
SKIP         TestA/rare: sweep: the way to run it
PASS   12.5s TestA
FAIL    1.0s TestB
    a_test.go:3: got 1, want 2
FAIL	p	60s
UNFINISHED   TestC
panic: test timed out
p: 1 passed, 0 skipped, 1 failed
`
	var got strings.Builder
	if err := printReport(&got, strings.NewReader(events)); err != nil {
		t.Fatal(err)
	}
	if got.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &got, want)
	}
}
