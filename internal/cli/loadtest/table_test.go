package loadtest

import (
	"strings"
	"testing"
)

func TestTableOmitsWhatWasNotMeasured(t *testing.T) {
	var out strings.Builder
	(&Table{Out: &out}).Show(Step{People: 2, Server: &Cost{Memory: -393_000}})
	if row := strings.Split(out.String(), "\n")[1]; strings.Contains(row, "ms") || !strings.HasSuffix(row, " -") {
		t.Error(row)
	}
}

func TestAdviceNeedsEnoughLoad(t *testing.T) {
	for cores, want := range map[float64]string{0.03: "too small", 0.25: "about 800 such"} {
		if advice := Advice([]Step{{People: 200, Server: &Cost{Cores: cores}}}); !strings.Contains(advice[0], want) {
			t.Errorf("%v cores: %q", cores, advice)
		}
	}
}
