package loadtest

import (
	"fmt"
	"io"
	"strings"
)

// Table shows steps as rows, the one under way too if it can be written over.
type Table struct {
	Out  io.Writer
	Live bool // Out is a terminal

	begun bool
}

// columns of the table. Widths are in letters.
var columns = []struct {
	head  string
	width int
	value func(Step) string
}{
	{"people", 7, func(s Step) string { return fmt.Sprint(s.People) }},
	{"packets/s", 10, func(s Step) string { return fmt.Sprintf("%.0f", s.Packets) }},
	{"Mbit/s", 8, func(s Step) string { return fmt.Sprintf("%.1f", s.Bits/1e6) }},
	{"lost %", 7, func(s Step) string { return fmt.Sprintf("%.2f", 100*s.Lost) }},
	{"delay ms 50 / 95 / 99 %", 24, func(s Step) string { return fmt.Sprintf("%.1f / %.1f / %.1f", s.Delay.P50, s.Delay.P95, s.Delay.P99) }},
	{"first frame", 14, func(s Step) string { return ifMeasured("%.0f ms", s.FirstFrame.P50) }},
	{"server cores", 13, ofServer(func(c *Cost) string { return fmt.Sprintf("%.2f", c.Cores) })},
	{"µs/packet", 10, ofServer(func(c *Cost) string { return fmt.Sprintf("%.1f", c.PerPacket) })},
	{"packets/CPU-s", 14, ofServer(func(c *Cost) string { return fmt.Sprintf("%.0f", c.PacketsPerSecond) })},
	{"kB/person", 10, ofServer(func(c *Cost) string { return ifMeasured("%.0f", c.Memory/1000) })},
}

// ifMeasured omits the first frame of a voice call, and the memory of a server that has freed more
// from earlier calls than the test needs.
func ifMeasured(format string, value float64) string {
	if value <= 0 {
		return "-"
	}
	return fmt.Sprintf(format, value)
}

func ofServer(value func(*Cost) string) func(Step) string {
	return func(s Step) string {
		if s.Server == nil {
			return "-"
		}
		return value(s.Server)
	}
}

// Show writes a step, or its state.
func (t *Table) Show(s Step) {
	if !t.begun {
		t.begun = true
		var head strings.Builder
		for _, c := range columns {
			fmt.Fprintf(&head, "%*s", c.width, c.head)
		}
		_, _ = fmt.Fprintln(t.Out, head.String())
	}
	var row strings.Builder
	switch {
	case s.Joining:
		fmt.Fprintf(&row, "%*d of %d have joined", columns[0].width, s.Joined, s.People)
	default:
		for _, c := range columns {
			fmt.Fprintf(&row, "%*s", c.width, c.value(s))
		}
	}
	running := s.Joining || s.Running
	if s.CutOff > 0 && !running {
		row.WriteString("  cut off")
	} else if s.Overloaded && !running {
		row.WriteString("  too much")
	} else if s.Reduced() && !running {
		row.WriteString("  lower layers")
	}
	switch {
	case t.Live && running:
		_, _ = fmt.Fprintf(t.Out, "\r\x1b[K%s", row.String())
	case t.Live:
		_, _ = fmt.Fprintf(t.Out, "\r\x1b[K%s\n", row.String())
	case !running:
		_, _ = fmt.Fprintln(t.Out, row.String())
	}
}
