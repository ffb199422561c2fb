// Package endurance runs all kinds of participants on one cluster for an hour, and checks that the nodes stop growing.
package endurance

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// sample has the figures of one node between two rounds, when it carries only the standing call.
type sample map[string]float64

const (
	heap        = "heap KiB" // live objects without the call reports, which fill FJ_REPORT_MEMORY by design
	resident    = "resident KiB"
	goroutines  = "goroutines"
	descriptors = "descriptors"
	stateData   = "records KiB" // keys and values in the state file, without the events
	events      = "events KiB"
	stateFile   = "file KiB"

	bucketPrefix = "bucket " // the parts of stateData
)

func figures() []string {
	return []string{heap, resident, goroutines, descriptors, stateData, events, stateFile}
}

// tolerance is how much a figure may rise without a leak. It is the same for every length of the
// run, so a longer run finds slower leaks.
func tolerance(figure string) float64 {
	return map[string]float64{
		heap: 768, resident: 8192, goroutines: 4, descriptors: 2, stateData: 16,
		events:    128,  // the rounds of one retention period, which are fewer while the machine is busy
		stateFile: 1024, // bbolt doubles a small file, so one more page can cause a step at any time
	}[figure]
}

// minSamples gives each third several samples.
const minSamples = 9

// level is the lower quartile. Work in flight only raises a sample, whereas a leak raises all.
func level(samples []sample, figure string) float64 {
	var values []float64
	for _, s := range samples {
		values = append(values, s[figure])
	}
	slices.Sort(values)
	return values[len(values)/4]
}

// growth describes each figure that is higher in the last third of the samples than in the middle
// third. In the first third, caches and retention periods fill.
func growth(samples []sample) (faults []string) {
	if len(samples) < minSamples {
		return []string{fmt.Sprintf("%d samples are too few to show growth, want %d", len(samples), minSamples)}
	}
	third := len(samples) / 3
	middle, last := samples[len(samples)-2*third:len(samples)-third], samples[len(samples)-third:]
	for _, figure := range figures() {
		before, after := level(middle, figure), level(last, figure)
		if after-before > tolerance(figure) {
			faults = append(faults, fmt.Sprintf("%s grew from %.0f to %.0f in %d rounds, and may grow by %.0f", figure, before, after, third, tolerance(figure)))
		}
	}
	return faults
}

func (s sample) String() string {
	var parts []string
	for _, figure := range figures() {
		parts = append(parts, fmt.Sprintf("%s %.0f", figure, s[figure]))
	}
	for _, name := range slices.Sorted(maps.Keys(s)) {
		if bucket, ok := strings.CutPrefix(name, bucketPrefix); ok && s[name] >= 1 {
			parts = append(parts, fmt.Sprintf("[%s %.0f]", bucket, s[name]))
		}
	}
	return strings.Join(parts, ", ")
}

// recordedSamples are those of a node without a leak, in four minutes on a busy machine.
func recordedSamples() (samples []sample) {
	for _, row := range [][]float64{
		{7949, 68468, 100, 38, 9, 43, 256},
		{8621, 71492, 102, 38, 11, 74, 256},
		{8332, 71972, 101, 37, 12, 106, 256},
		{9567, 73444, 101, 37, 14, 94, 512},
		{8782, 74072, 106, 38, 15, 102, 512},
		{9067, 75148, 102, 37, 15, 111, 512},
		{8496, 74332, 102, 37, 16, 123, 512},
		{9281, 73080, 102, 37, 15, 111, 512},
		{8449, 72072, 101, 37, 15, 95, 512},
		{8552, 76128, 101, 37, 15, 95, 512},
		{9684, 73968, 100, 37, 14, 85, 512},
		{8537, 74548, 101, 37, 14, 95, 512},
	} {
		s := sample{}
		for i, figure := range figures() {
			s[figure] = row[i]
		}
		samples = append(samples, s)
	}
	return samples
}

func TestGrowthNamesEachLeak(t *testing.T) {
	recorded := recordedSamples()
	hour := slices.Concat(recorded, slices.Repeat(recorded[4:], 28))
	for _, c := range []struct {
		samples  []sample
		perRound sample
	}{
		{recorded, sample{heap: 400, resident: 3000, goroutines: 2, descriptors: 1, stateData: 5, events: 50, stateFile: 300}},
		{hour, sample{heap: 12, resident: 150, goroutines: 0.1, descriptors: 0.05, stateData: 0.25, events: 2, stateFile: 16}},
	} {
		if faults := growth(c.samples); len(faults) > 0 {
			t.Errorf("%d rounds without a leak: %q", len(c.samples), faults)
		}
		for _, figure := range figures() {
			var leaking []sample
			for round, s := range c.samples {
				leaking = append(leaking, maps.Clone(s))
				leaking[round][figure] += float64(round) * c.perRound[figure]
			}
			if faults := growth(leaking); len(faults) != 1 || !strings.HasPrefix(faults[0], figure+" grew") {
				t.Errorf("%d rounds that each leak %v %s: %q", len(leaking), c.perRound[figure], figure, faults)
			}
		}
	}
	if len(growth(recorded[:minSamples-1])) == 0 {
		t.Error("too few samples pass")
	}
}
