package cordon

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/internal/testkit/powerloss"
	"github.com/fjord-media/fjord/internal/testkit/seed"
)

func decide(t *testing.T, s Set, name string, cordoned bool, at int64) Set {
	t.Helper()
	next, err := s.Decide(name, cordoned, time.UnixMilli(at))
	if err != nil {
		t.Fatal(err)
	}
	return next
}

// Nodes with skewed clocks decide and exchange in random order. Each decision takes effect where
// it is made, and all copies end with the latest decision about each node.
func TestCopiesConverge(t *testing.T) {
	random := seed.Rand(t)
	for range 200 {
		copies, latest := make([]Set, 4), Set{}
		for step := range int64(40) {
			i, j := random.IntN(len(copies)), random.IntN(len(copies))
			if random.IntN(2) == 0 {
				copies[i] = copies[i].Merge(copies[j])
				continue
			}
			name, cordoned := fmt.Sprintf("n%d@h", j), random.IntN(2) == 0
			copies[i] = decide(t, copies[i], name, cordoned, 100+step-int64(10*i))
			if copies[i].Has(name) != cordoned {
				t.Fatalf("the decision about %s has no effect: %v", name, copies[i])
			}
			if d := copies[i][name]; d.At > latest[name].At || d.At == latest[name].At && cordoned {
				latest[name] = d
			}
		}
		for _, merged := range copies {
			for _, j := range random.Perm(len(copies)) {
				merged = merged.Merge(copies[j])
			}
			if !maps.Equal(merged, latest) {
				t.Fatalf("merged to %v, want %v", merged, latest)
			}
		}
	}
}

func TestSetIsBounded(t *testing.T) {
	cordons, lifted := Set{}, Set{}
	for i := range int64(MaxCordoned) {
		cordons[fmt.Sprintf("c%d@h", i)] = Decision{Cordoned: true, At: 1 + i}
	}
	for i := range int64(3 * maxDecisions) {
		lifted[fmt.Sprintf("l%d@h", i)] = Decision{At: 1000 + i}
	}
	s := cordons.Merge(lifted)
	_, hasNewest := s[fmt.Sprintf("l%d@h", 3*maxDecisions-1)]
	if len(s) != maxDecisions || len(s.Names()) != MaxCordoned || !hasNewest {
		t.Errorf("%d decisions, %d cordons, newest kept: %v", len(s), len(s.Names()), hasNewest)
	}
	if _, err := s.Decide("more@h", true, time.Now()); !errors.Is(err, ErrTooMany) {
		t.Errorf("one cordon too many: %v", err)
	}
	if s = decide(t, decide(t, s, "c0@h", false, 5000), "more@h", true, 5001); !s.Has("more@h") || len(s) != maxDecisions {
		t.Errorf("after lifting one: %d decisions, cordoned: %v", len(s), s.Has("more@h"))
	}
}

func TestDecodeRejects(t *testing.T) {
	for text, want := range map[string]string{
		`{"version":1,"nodes":{"a@h":`:                         "unexpected end",
		`{"nodes":{}}`:                                         "version is missing",
		`{"version":2,"nodes":[]}`:                             "newer release",
		`{"version":1,"nodes":{"a":{"cordoned":true,"at":1}}}`: "invalid node name",
		`{"version":1,"nodes":{"a@h":{"cordoned":true,"at":9223372036854775807}}}`: "invalid time",
		strings.Repeat(" ", MaxEncoded+1):                                          "larger than",
	} {
		if _, err := Decode([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.80s: %v, want %q", text, err, want)
		}
	}
}

func TestStoredSample(t *testing.T) {
	book := &logtest.Book{}
	s := Open("../../../testdata/formats/cordons-1/cordons.json", slog.New(book))
	want := Set{"fishjam@10.0.0.1": {Cordoned: true, At: 1798262400000}, "fishjam@10.0.0.2": {At: 1798262460000}}
	if !maps.Equal(s.Set(), want) || s.FileError() != nil || len(book.Containing("is cordoned")) != 1 {
		t.Errorf("%v, %v, log %q", s.Set(), s.FileError(), book.All())
	}
}

func TestNodesShareAFile(t *testing.T) {
	path, log := filepath.Join(t.TempDir(), "new", "cordons.json"), slog.New(slog.DiscardHandler)
	a, b := Open(path, log), Open(path, log)
	if err := errors.Join(a.Decide("x@h", true), b.Decide("y@h", true), a.Decide("z@h", true), a.Decide("z@h", false)); err != nil {
		t.Fatal(err)
	}
	if got := Open(path, log).Set().Names(); !slices.Equal(got, []string{"x@h", "y@h"}) {
		t.Errorf("after a restart: %q", got)
	}
}

// A cordon takes effect whatever the state of the file, and the failure is reported.
func TestUnusableFile(t *testing.T) {
	for name, tt := range map[string]struct {
		content, below string
		replaced       bool
	}{
		"damaged":         {content: "{", replaced: true},
		"a newer format":  {content: `{"version":2}`},
		"not in a folder": {below: "cordons.json"},
	} {
		t.Run(name, func(t *testing.T) {
			file, book := filepath.Join(t.TempDir(), "file"), &logtest.Book{}
			if err := os.WriteFile(file, []byte(tt.content), 0o600); err != nil {
				t.Fatal(err)
			}
			s := Open(filepath.Join(file, tt.below), slog.New(book))
			if s.FileError() == nil || len(book.Containing(file)) != 1 {
				t.Errorf("at the start: %v, log %q", s.FileError(), book.All())
			}
			if err := s.Decide("x@h", true); err != nil || !s.Has("x@h") {
				t.Fatalf("not cordoned: %v", err)
			}
			text, err := os.ReadFile(file)
			if err != nil || (string(text) != tt.content) != tt.replaced || (s.FileError() == nil) != tt.replaced {
				t.Errorf("the file has %q (%v); reported: %v", text, err, s.FileError())
			}
		})
	}
}

func TestCordonSurvivesAPowerLoss(t *testing.T) {
	disk, log := powerloss.New(t), slog.New(slog.DiscardHandler)
	err := Open(filepath.Join(disk.Root, "new", "cordons.json"), log).Decide("x@h", true)
	got := Open(filepath.Join(disk.Synced(), "new", "cordons.json"), log).Set().Names()
	if err != nil || !slices.Equal(got, []string{"x@h"}) {
		t.Errorf("after a power loss: %q, %v", got, err)
	}
}
