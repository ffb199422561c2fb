package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestReport(t *testing.T) {
	for name, c := range map[string]struct {
		events  string
		strict  bool
		leftOut []string
		times   []string
		want    string // end of what is printed
		code    int
	}{
		"all passed": {
			events: `{"Action":"output","Package":"p","Test":"TestA","Output":"hidden\n"}
{"Action":"pass","Package":"p","Test":"TestA","Elapsed":0.1}
{"Action":"output","Package":"p","Output":"ok  \tp\t0.1s\n"}
{"Action":"pass","Package":"p"}`,
			strict: true, want: "ok  \tp\t0.1s\n\nok  \tp\t0.1s\n1 passed, 0 failed\n",
		},
		"one failed": {
			events: `{"Action":"output","Package":"p","Test":"TestA","Output":"shown\n"}
{"Action":"fail","Package":"p","Test":"TestA","Elapsed":0.1}
{"Action":"output","Package":"p","Output":"FAIL\tp\t0.1s\n"}
{"Action":"fail","Package":"p"}`,
			want: "shown\nFAIL\tp\t0.1s\n\nFAIL\tp\t0.1s\nTestA: failed\n0 passed, 1 failed\n", code: 1,
		},
		"the cause is repeated": {
			events: `{"Action":"output","Package":"p","Test":"TestA","Output":"  a_test.go:1: wrong\n"}
{"Action":"output","Package":"p","Test":"TestA","Output":"  b.go:2: ---- output\n"}
{"Action":"fail","Package":"p","Test":"TestA"}`,
			want: "  a_test.go:1: wrong\n  b.go:2: ---- output\n\nTestA: a_test.go:1: wrong\n0 passed, 1 failed\n", code: 1,
		},
		"a successful wait is no cause": {
			events: `{"Action":"output","Package":"p","Test":"TestA","Output":"  a.go:2: x: after 1s (expected within 2s)\n"}
{"Action":"fail","Package":"p","Test":"TestA"}`,
			want: "  a.go:2: x: after 1s (expected within 2s)\n\nTestA: failed\n0 passed, 1 failed\n", code: 1,
		},
		"timed out": {
			events: `{"Action":"output","Package":"p","Test":"TestA","Output":"panic: test timed out\n"}
{"Action":"fail","Package":"p"}`,
			want: "panic: test timed out\n\nTestA: did not finish\n0 passed, 1 failed\n", code: 1,
		},
		"does not build": {
			events: `{"ImportPath":"p","Action":"build-output","Output":"p.go:1: bad\n"}
{"Action":"output","Package":"p","Output":"FAIL\tp [build failed]\n"}
{"Action":"fail","Package":"p","FailedBuild":"p"}`,
			want: "p.go:1: bad\nFAIL\tp [build failed]\n\nFAIL\tp [build failed]\n0 passed, 1 failed\n", code: 1,
		},
		"times": {
			times: []string{"unit 2m3s", "all 2m4s"}, want: "\ntime: unit 2m3s, all 2m4s\n0 passed, 0 failed\n",
		},
		"skipped": {
			events: `{"Action":"skip","Package":"p","Test":"TestA"}`,
			want:   "\n" + skipAdvice + "\n0 passed, 0 failed, 1 skipped\n",
		},
		"skipped in CI": {
			events: `{"Action":"skip","Package":"p","Test":"TestA"}`, strict: true,
			want: "\n" + skipAdvice + "\nCI: nothing may be skipped or left out\n0 passed, 0 failed, 1 skipped\n", code: 1,
		},
		"left out": {
			leftOut: []string{"netns (needs root)"},
			want:    "\nnot run: netns (needs root)\n0 passed, 0 failed\n",
		},
		"left out in CI": {
			leftOut: []string{"netns (needs root)"}, strict: true,
			want: "\nnot run: netns (needs root)\nCI: nothing may be skipped or left out\n0 passed, 0 failed\n", code: 1,
		},
	} {
		t.Run(name, func(t *testing.T) {
			var out strings.Builder
			r := &report{out: &out, leftOut: c.leftOut, times: c.times}
			state := newReading(nil)
			for line := range strings.Lines(c.events) {
				r.handle(decode(t, line), state)
			}
			if code := r.sum(c.strict); code != c.code {
				t.Errorf("exit code %d, want %d", code, c.code)
			}
			if out.String() != c.want {
				t.Errorf("got  %q\nwant %q", out.String(), c.want)
			}
		})
	}
}

func TestDoing(t *testing.T) {
	var d doing
	for _, step := range []struct{ event, want string }{
		{`{"Action":"start","Package":"p"}`, "building"},
		{`{"Action":"run","Test":"TestA"}`, "TestA"},
		{`{"Action":"run","Test":"TestA/one"}`, "TestA"},
		{`{"Action":"run","Test":"TestB"}`, "TestA and 1 more"},
		{`{"Action":"pass","Test":"TestA"}`, "TestB"},
		{`{"Action":"fail","Test":"TestB"}`, "building"},
	} {
		if d.note(decode(t, step.event)); d.String() != step.want {
			t.Errorf("after %s: %s, want %s", step.event, d, step.want)
		}
	}
}

// The counts of several runs are in one file, a line each, with the causes of their failures.
func TestTotal(t *testing.T) {
	file := filepath.Join(t.TempDir(), "total")
	failed := report{passed: 5, failed: 1, skipped: 2, lines: []string{"ok  \ta\n", "FAIL\tb\n"}, causes: []string{"TestB: too late\n"}}
	for _, r := range []report{failed, {passed: 7}} {
		if err := r.addTo(file); err != nil {
			t.Fatal(err)
		}
	}
	if text, err := os.ReadFile(file); err != nil || string(text) != "5 1 2\nFAILED: FAIL\tb\nFAILED: TestB: too late\n7 0 0\n" {
		t.Errorf("%q, %v", text, err)
	}
}

func decode(t *testing.T, line string) event {
	t.Helper()
	var e event
	if err := json.Unmarshal([]byte(line), &e); err != nil {
		t.Fatal(err)
	}
	return e
}
