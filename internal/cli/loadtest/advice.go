package loadtest

import (
	"fmt"
	"runtime"
)

// minCoresForSizing is the load below which the fixed costs of a server distort an extrapolation.
const minCoresForSizing = 0.1

// Advice says in words what steps mean for the size of a machine.
func Advice(steps []Step) (lines []string) {
	last := steps[len(steps)-1]
	if last.Cores > 0.8*float64(runtime.NumCPU()) {
		lines = append(lines, "This machine was busy itself. It may have caused the delays: for more participants, run the test on several machines at once.")
	}
	carried := steps
	if last.Overloaded {
		verdict := fmt.Sprintf("%d participants were too many: packets came late or not at all.", last.People)
		if last.CutOff > 0 {
			verdict = last.cutOffText() + "."
		}
		lines = append(lines, verdict)
		carried = steps[:len(steps)-1]
	}
	if len(carried) == 0 {
		return lines
	}
	if s := carried[len(carried)-1]; s.Reduced() {
		lines = append(lines, fmt.Sprintf("With %d participants, %.0f %% of the video was of a lower layer, so the full load would cost more.", s.People, 100*s.LowerLayers))
	} else if s.Server != nil && s.Server.Cores < minCoresForSizing {
		lines = append(lines, "The load was too small to size a server. Add participants or rooms until it uses a tenth of a core.")
	} else if s.Server != nil {
		lines = append(lines, fmt.Sprintf("One core of the server carries about %.0f such participants. Plan for half of that.", float64(s.People)/s.Server.Cores))
	}
	return lines
}

func (s Step) cutOffText() string {
	return fmt.Sprintf("%d of %d participants were cut off, and got no media at the end; the server's log may say why", s.CutOff, s.People)
}
