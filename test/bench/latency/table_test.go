//go:build bench && linux

package latency

import (
	"fmt"
	"math"
	"slices"
	"strings"
)

// kind selects the targets of a row.
type kind int

const (
	untargeted   kind = iota
	delay             // ms
	browserDelay      // ms
	clientDelay       // ms, with each server's own browser client
	clientShare       // percent of the time that the released client takes
	floodDelay        // ms, beside a flooding client
	audioGap          // ms between two packets
	arrived           // percent
	overtaking        // percent
	clientMemory      // kB
	smallCPU          // for changes and small packets
)

type row struct {
	name   string
	kind   kind
	values map[column][]float64
}

// value is the median of a column, or NaN. For arrivals it is the worst round, because a median would hide a loss.
func (r *row) value(c column) float64 {
	if r.kind == arrived {
		return quantile(r.values[c], 0)
	}
	return quantile(r.values[c], 0.5)
}

// table has the rows in the order of their first figures.
type table struct {
	columns []column
	rows    []*row
}

func (t *table) add(k kind, name string, c column, value float64) {
	i := slices.IndexFunc(t.rows, func(r *row) bool { return r.name == name })
	if i < 0 {
		i = len(t.rows)
		t.rows = append(t.rows, &row{name: name, kind: k, values: map[column][]float64{}})
	}
	t.rows[i].values[c] = append(t.rows[i].values[c], value)
}

func (t *table) markdown() string {
	var b strings.Builder
	line := func(name string, cell func(column) string) {
		fmt.Fprintf(&b, "| %-70s |", name)
		for _, c := range t.columns {
			fmt.Fprintf(&b, " %8s |", cell(c))
		}
		b.WriteString("\n")
	}
	line("workload", column.String)
	b.WriteString("|---|" + strings.Repeat("--:|", len(t.columns)) + "\n")
	for _, r := range t.rows {
		line(r.name, func(c column) string { return r.format(r.value(c)) })
	}
	return b.String()
}

func (r *row) format(v float64) string {
	switch {
	case math.IsNaN(v):
		return "–"
	case math.IsInf(v, 1):
		return "never"
	case r.kind == arrived && v < 100: // rounding must not hide a loss
		return fmt.Sprintf("%.1f", math.Floor(10*v)/10)
	case v < 10:
		return fmt.Sprintf("%.1f", v)
	}
	return fmt.Sprintf("%.0f", v)
}

// target limits a figure to factor times that of a reference, plus an offset.
type target struct {
	reference      string // the name of a column; "": the offset is the limit
	factor, offset float64
}

func relativeDelay(offset float64) []target {
	return []target{{liveKit, 1.2, offset}, {baseline, 1.2, offset}}
}

var targets = map[kind][]target{
	delay:        relativeDelay(10),
	browserDelay: relativeDelay(50),
	clientDelay:  {{liveKit, 1.2, 0}},
	clientShare:  {{offset: 120}},
	floodDelay:   append(relativeDelay(10), target{offset: 25}),
	audioGap:     {{offset: 60}}, // the duration of three packets
	arrived:      {{offset: 100}},
	overtaking:   {{offset: 1}},
	clientMemory: {{baseline, 1.1, 0}},
	smallCPU:     {{liveKit, 0.6, 0}},
}

type finding struct {
	text  string
	fails bool
}

// judge names each miss of this build, and each column that a comparison lacks.
func (t *table) judge() (findings []finding) {
	met := 0
	for _, c := range t.columns {
		for _, r := range t.rows {
			if c.name != thisBuild || len(r.values[c]) == 0 { // a group that lacks a figure has failed
				continue
			}
			if math.IsInf(r.value(c), 1) { // whatever the references have
				findings = append(findings, finding{fmt.Sprintf("MISSED: %s, %q: too few events have arrived.", c, r.name), true})
				continue
			}
			for _, goal := range targets[r.kind] {
				f := t.compare(r, c, goal)
				if f == nil {
					met++
				} else if f.text != "" && !slices.Contains(findings, *f) {
					findings = append(findings, *f)
				}
			}
		}
	}
	return append(findings, finding{text: fmt.Sprintf("Targets met: %d.", met)})
}

// compare returns nil if the target is met, and a finding without a text if it does not apply.
func (t *table) compare(r *row, c column, goal target) *finding {
	limit, source := goal.offset, ""
	if goal.reference != "" {
		wanted := column{name: goal.reference, spanning: c.spanning && goal.reference != liveKit}.String()
		i := slices.IndexFunc(t.columns, func(o column) bool { return o.String() == wanted })
		if i < 0 {
			return &finding{text: "NOT JUDGED: the targets that refer to the column " + wanted + ", which this run lacks."}
		}
		reference := r.value(t.columns[i])
		if math.IsNaN(reference) { // the group is not for that server, or has failed the run there
			return &finding{}
		}
		limit += goal.factor * reference
		source = fmt.Sprintf(" (%s has %s)", wanted, r.format(reference))
	}
	value := r.value(c)
	if r.kind == arrived && value == limit || r.kind != arrived && value <= limit {
		return nil
	}
	// Times depend on the machine, so only lost data fails the run.
	return &finding{fmt.Sprintf("MISSED: %s, %q is %s, target %s%s.", c, r.name, r.format(value), r.format(limit), source), r.kind == arrived}
}
