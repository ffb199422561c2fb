package cluster

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit/wait"
)

func TestAsk(t *testing.T) {
	l := newLab(t)
	nodes := l.fjordsWith(t, 2, func(o *Options) {
		name := o.Node.Name()
		o.Questions = Questions{
			"name":  func(_ context.Context, args []byte) ([]byte, error) { return []byte(name + " " + string(args)), nil },
			"fails": func(context.Context, []byte) ([]byte, error) { return nil, errors.New("disk is full") },
		}
	})
	l.node(t, "other@localhost", "cookie") // no Fjord node: it is not asked
	wait.For(t, "both know what the other is", func() bool {
		return len(nodes[0].Ask(t.Context(), "name", nil)) == 1
	})
	for question, want := range map[string]string{"name": "f2@localhost {}", "fails": "fails: disk is full", "no such": "no such: unknown question"} {
		answers := nodes[0].Ask(t.Context(), question, []byte("{}"))
		if len(answers) != 1 || answers[0].Node != "f2@localhost" {
			t.Fatalf("%s: %+v", question, answers)
		}
		if unknown := errors.Is(answers[0].Err, ErrUnknownQuestion); unknown != (question == "no such") {
			t.Errorf("%s: unknown is %v", question, unknown)
		}
		got := string(answers[0].JSON)
		if answers[0].Err != nil {
			got = answers[0].Err.Error()
		}
		if !strings.HasSuffix(got, want) {
			t.Errorf("%s: %s, want %s", question, got, want)
		}
	}
}

// A node that was still starting at its last probe is neither missed nor taken for a Fishjam.
func TestViewsBeforeTheProbe(t *testing.T) {
	nodes := newLab(t).fjordsWith(t, 2, func(*Options) {})
	c, other := nodes[0], "f2@localhost"
	wait.For(t, "the nodes have met", func() bool { return len(c.Ask(t.Context(), "name", nil)) == 1 })

	c.members.Up(other, 0) // forgets the probe
	if answers := c.Ask(t.Context(), "name", nil); len(answers) != 1 {
		t.Errorf("answers: %+v", answers)
	}
	c.members.Up(other, 0)
	if report := c.Report(t.Context(), true); len(report) != 1 || !report[0].Fjord {
		t.Errorf("report: %+v", report)
	}
}
