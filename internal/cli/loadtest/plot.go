package loadtest

import (
	"fmt"
	"io"
	"math"
	"strings"
)

// Size of a plot, in its own units.
const (
	plotWidth  = 720
	plotHeight = 180
	plotLeft   = 70
	plotRight  = 120
	plotTop    = 40
)

// line is a series of a chart.
type line struct {
	name, color string
	value       func(Step) float64
}

// chart is one of the pictures of a plot, which share their horizontal axis.
type chart struct {
	title string
	lines []line
}

// charts are what operators look for. The colours differ for colour-blind people too.
func charts(steps []Step) []chart {
	list := []chart{{"Delay, ms", []line{
		{"half", "#0072b2", func(s Step) float64 { return s.Delay.P50 }},
		{"95 %", "#e69f00", func(s Step) float64 { return s.Delay.P95 }},
		{"99 %", "#d55e00", func(s Step) float64 { return s.Delay.P99 }},
	}}, {"Lost, %", []line{{"packets", "#d55e00", func(s Step) float64 { return 100 * s.Lost }}}}}
	for _, s := range steps {
		if s.Server == nil {
			return list
		}
	}
	return append(list,
		chart{"Server, cores", []line{{"in use", "#009e73", func(s Step) float64 { return s.Server.Cores }}}},
		chart{"Cost, µs for each packet", []line{{"CPU time", "#009e73", func(s Step) float64 { return s.Server.PerPacket }}}})
}

// Plot writes steps as an SVG picture: how delay, losses and cost grow with the people.
func Plot(w io.Writer, title string, steps []Step) error {
	var b strings.Builder
	list := charts(steps)
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" font-size="12">`+"\n",
		plotWidth, plotTop+len(list)*plotHeight+20)
	fmt.Fprintf(&b, `<rect width="100%%" height="100%%" fill="white"/><text x="%d" y="24" font-size="16">%s</text>`+"\n", plotLeft, escaped(title))
	for i, c := range list {
		c.draw(&b, plotTop+i*plotHeight, steps)
	}
	fmt.Fprintf(&b, `<text x="%d" y="%d" text-anchor="middle">viewers</text>`+"\n</svg>\n", (plotLeft+plotWidth-plotRight)/2, plotTop+len(list)*plotHeight+10)
	_, err := io.WriteString(w, b.String())
	return err
}

func (c chart) draw(b *strings.Builder, top int, steps []Step) {
	most, people := 0.0, 1
	for _, s := range steps {
		people = max(people, s.People)
		for _, l := range c.lines {
			most = math.Max(most, l.value(s))
		}
	}
	most = rounded(most)
	bottom, height := float64(top+plotHeight-30), float64(plotHeight-60)
	x := func(s Step) float64 {
		return plotLeft + float64(s.People)/float64(people)*float64(plotWidth-plotLeft-plotRight)
	}
	y := func(v float64) float64 { return bottom - v/most*height }
	fmt.Fprintf(b, `<text x="%d" y="%d" font-weight="bold">%s</text>`+"\n", plotLeft, top+20, c.title)
	for _, share := range []float64{0, 0.5, 1} {
		at := y(share * most)
		fmt.Fprintf(b, `<path d="M%d %.1fH%d" stroke="#ddd"/><text x="%d" y="%.1f" text-anchor="end">%.4g</text>`+"\n",
			plotLeft, at, plotWidth-plotRight, plotLeft-6, at+4, share*most)
	}
	for _, s := range steps {
		fmt.Fprintf(b, `<text x="%.1f" y="%.1f" text-anchor="middle">%d</text>`+"\n", x(s), bottom+16, s.People)
	}
	for i, l := range c.lines {
		var points []string
		for _, s := range steps {
			points = append(points, fmt.Sprintf("%.1f,%.1f", x(s), y(l.value(s))))
			fmt.Fprintf(b, `<circle cx="%.1f" cy="%.1f" r="3" fill="%s"/>`+"\n", x(s), y(l.value(s)), l.color)
		}
		fmt.Fprintf(b, `<polyline points="%s" fill="none" stroke="%s" stroke-width="2"/><text x="%d" y="%.1f" fill="%s">%s</text>`+"\n",
			strings.Join(points, " "), l.color, plotWidth-plotRight+12, bottom-height+float64(14*(len(c.lines)-1-i))+4, l.color, l.name)
	}
}

// rounded is the next 1, 2 or 5 with zeros.
func rounded(v float64) float64 {
	if v <= 0 {
		return 1
	}
	unit := math.Pow(10, math.Floor(math.Log10(v)))
	for _, n := range []float64{1, 2, 5} {
		if v <= n*unit {
			return n * unit
		}
	}
	return 10 * unit
}

// escaped is text for XML.
func escaped(text string) string {
	return strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace(text)
}
