//go:build e2e

package release

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// passage is a part of the manual that gives its instructions in prose, which testkit.Doc does not read.
type passage struct {
	t     *testing.T
	place string
	text  string
}

// section returns the text from a heading to the next one.
func section(t *testing.T, page, heading string) passage {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(testkit.Root(t), page))
	if err != nil {
		t.Fatal(err)
	}
	_, rest, found := strings.Cut(string(text), "# "+heading+"\n")
	if !found {
		t.Fatalf("%s has no section %q", page, heading)
	}
	rest, _, _ = strings.Cut(rest, "\n#")
	return passage{t, page + ", " + heading, rest}
}

// steps returns the numbered items, the first at index 1. Another number than want fails the test,
// so that no new step goes untested.
func (p passage) steps(want int) []passage {
	p.t.Helper()
	steps := []passage{{}}
	for _, item := range regexp.MustCompile(`(?m)^\d+\. .*(\n+   .*)*`).FindAllString(p.text, -1) {
		steps = append(steps, passage{p.t, p.place + ", step " + strconv.Itoa(len(steps)), item})
	}
	if len(steps)-1 != want {
		p.t.Fatalf("%s has %d steps, and the test follows %d", p.place, len(steps)-1, want)
	}
	return steps
}

// says fails the test unless the passage has the instruction that the caller carries out next.
func (p passage) says(instruction string) passage {
	p.t.Helper()
	if !strings.Contains(strings.Join(strings.Fields(p.text), " "), instruction) {
		p.t.Fatalf("%s does not say %q:\n%s", p.place, instruction, p.text)
	}
	return p
}

// sentence returns the sentence that has these words.
func (p passage) sentence(words string) passage {
	p.t.Helper()
	all := strings.SplitAfter(strings.Join(strings.Fields(p.says(words).text), " "), ". ")
	p.text = all[slices.IndexFunc(all, func(s string) bool { return strings.Contains(s, words) })]
	return p
}

// quoted returns the texts in backticks that match an expression from their start, each once.
func (p passage) quoted(start string) (found []string) {
	p.t.Helper()
	for i, text := range strings.Split(p.text, "`") {
		if i%2 == 1 && regexp.MustCompile("^(?:"+start+")").MatchString(text) && !slices.Contains(found, text) {
			found = append(found, text)
		}
	}
	if found == nil {
		p.t.Fatalf("%s quotes no %s:\n%s", p.place, start, p.text)
	}
	return found
}

func (p passage) commands() []string {
	p.t.Helper()
	return p.quoted("(fjord|systemctl|chown) ")
}

func (p passage) variables() []string {
	p.t.Helper()
	return p.quoted(`FJ_\w+$`)
}
