package placement

const (
	// tracksPerCPU makes nodes with and without a limit comparable. So many fill about three quarters of a core.
	tracksPerCPU = 1000
	// Below notableCPU percent, CPU use mostly reflects requests and garbage collection, and would
	// make the choice between lightly loaded nodes random.
	notableCPU = 50
	busyCPU    = 70

	// The owner's load may exceed the lowest by a quarter plus ownerTracks, or plus ownerShare of its
	// capacity if that is less.
	ownerTracks = 16
	ownerShare  = 0.1
)

// Resources describe a node's size and CPU use. They are zero for Fishjam.
// Heartbeats carry them as JSON.
type Resources struct {
	MaxTracks  int `json:",omitzero"` // FJ_MAX_FORWARDED_TRACKS
	MilliCPUs  int `json:",omitzero"` // that the process may use
	CPUPercent int `json:",omitzero"` // the used part of those; 100 while it is throttled, or cannot keep up
	// AtRoomLimit is set in heartbeats while a node owns FJ_MAX_ROOMS. It still accepts peers.
	AtRoomLimit bool `json:",omitzero"`
}

// Busy reports whether the node is short of CPU.
func (r Resources) Busy() bool { return r.CPUPercent >= busyCPU }

// FullAt reports whether a number of tracks reaches the limit.
func (r Resources) FullAt(tracks int) bool { return r.MaxTracks > 0 && tracks >= r.MaxTracks }

// capacity is in tracks; 0: unknown.
func (r Resources) capacity() float64 {
	if r.MaxTracks > 0 {
		return float64(r.MaxTracks)
	}
	return float64(max(r.MilliCPUs, 0)) * tracksPerCPU / 1000
}

// meanCapacity is assumed for nodes that report none.
func meanCapacity(nodes []Node) float64 {
	var sum, known float64
	for i := range nodes {
		if c := nodes[i].Resources.capacity(); c > 0 {
			sum += c
			known++
		}
	}
	if known == 0 {
		return tracksPerCPU
	}
	return sum / known
}

// score adds the expected tracks also where CPU use is the measure, so that a burst still spreads.
func (n *Node) score(capacity float64) float64 {
	used := float64(n.Forwarded)
	if cpu := n.Resources.CPUPercent; cpu >= notableCPU {
		used = max(used, capacity*float64(cpu)/100)
	}
	return (used + n.Expected) / capacity
}

func discountForOwner(score, capacity float64) float64 {
	return (score - min(ownerTracks/capacity, ownerShare)) * 4 / 5
}
