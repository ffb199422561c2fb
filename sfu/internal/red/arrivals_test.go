package red

import "testing"

// Packets 1 to 3 are missing, and the sender has paused somewhere among them.
func TestArrivalsWithDTX(t *testing.T) {
	var a Arrivals
	a.Add(65535, 1<<32-960)
	a.Add(0, 0)
	a.Add(4, 24*960)
	for frame, want := range map[uint32]uint16{0: 0, 1: 1, 12: 0, 22: 0, 23: 3, 25: 0} {
		if got, ok := a.Missing(frame * 960); ok != (want != 0) || ok && got != want {
			t.Errorf("frame %d: number %d, %t; want %d", frame, got, ok, want)
		}
	}
}
