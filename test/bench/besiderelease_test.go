//go:build bench && linux

package bench

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// figure is one result of a round.
type figure struct {
	name   string // with its unit
	value  float64
	target string
}

// Targets against the release.
const (
	noMoreDelay = "no more than " + testkit.ReleaseName
	similarCPU  = "at most 5 % more"
)

func delayFigure(name string, delays []time.Duration, q float64, target string) figure {
	return figure{name + ", ms", quantile(delays, q).Seconds() * 1000, target}
}

// besideRelease measures this tree and the last release in three rounds, and prints the median and the range of each
// figure. The order alternates, so that a change of the machine's speed does not favour one of them.
func besideRelease(t *testing.T, measure func(t *testing.T, binary string) []figure) {
	released := testkit.ReleaseBinary(t)
	names, binaries := [2]string{"this tree", testkit.ReleaseName}, [2]string{"", released}
	var rounds [2][][]figure
	for _, i := range []int{0, 1, 1, 0, 0, 1} {
		if !t.Run(names[i], func(t *testing.T) { rounds[i] = append(rounds[i], measure(t, binaries[i])) }) {
			return
		}
	}
	if len(rounds[0]) == 0 || len(rounds[1]) == 0 { // -run has selected one of them
		t.Log(rounds)
		return
	}
	table := "\n| | this tree | " + testkit.ReleaseName + " | target |\n|---|---|---|---|\n"
	for n, f := range rounds[0][0] {
		table += "| " + f.name
		for _, results := range rounds {
			var values []float64
			for _, figures := range results {
				values = append(values, figures[n].value)
			}
			table += fmt.Sprintf(" | %.2f (%.2f to %.2f)", median(values), slices.Min(values), slices.Max(values))
		}
		table += " | " + f.target + " |\n"
	}
	load, _ := os.ReadFile("/proc/loadavg")
	t.Logf("%sThe load average of the machine is %s.", table, strings.Split(string(load), " ")[0])
}

// cpuPercent waits for a period, and returns the share of a core that a process has used in it.
func cpuPercent(t *testing.T, pid int, period time.Duration) float64 {
	before, began := cpuOf(t, pid), time.Now()
	time.Sleep(period)
	return 100 * (cpuOf(t, pid) - before).Seconds() / time.Since(began).Seconds()
}
