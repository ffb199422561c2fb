package fishjam

import (
	"fmt"

	"github.com/fjord-media/fjord/cluster/internal/placement"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node/etf"
)

// Further keys of the answer to a Fjord node: how many of its orders of this
// link are done with, and so shown by the other numbers; how many creations the
// answering node has under way itself; how many of its rooms are new; its peers; and its resources.
const (
	keyServed   = etf.Atom("fjord_served")
	keyUnderWay = etf.Atom("fjord_under_way")
	keyNew      = etf.Atom("fjord_new_rooms")
	keyPeers    = etf.Atom("fjord_peers")

	keyMaxTracks  = etf.Atom("fjord_max_tracks")
	keyMilliCPUs  = etf.Atom("fjord_milli_cpus")
	keyCPUPercent = etf.Atom("fjord_cpu_percent")
)

// Usage is how loaded a server is.
type Usage struct {
	room.Usage
	// Fjord nodes tell each other more. Served is how many orders of the asking node are done
	// with, and so shown by the other numbers; -1 from others.
	Served    int
	UnderWay  int  // creations that the server has under way
	New       int  // rooms that are new
	Peers     *int // connected or yet to connect; nil from Fishjam
	Resources placement.Resources
}

// usageTerm is the answer of get_resource_usage/0.
func usageTerm(node string, u Usage) etf.Map {
	m := etf.Map{
		{Key: etf.Atom("node"), Value: etf.Atom(node)},
		{Key: etf.Atom("forwarded_tracks_number"), Value: int64(u.ForwardedTracks)},
		{Key: etf.Atom("rooms_number"), Value: int64(u.Rooms)},
	}
	if u.Served >= 0 {
		m = append(m, etf.MapEntry{Key: keyServed, Value: int64(u.Served)},
			etf.MapEntry{Key: keyUnderWay, Value: int64(u.UnderWay)}, etf.MapEntry{Key: keyNew, Value: int64(u.New)})
		if r := u.Resources; r != (placement.Resources{}) {
			m = append(m, etf.MapEntry{Key: keyMaxTracks, Value: int64(r.MaxTracks)},
				etf.MapEntry{Key: keyMilliCPUs, Value: int64(r.MilliCPUs)}, etf.MapEntry{Key: keyCPUPercent, Value: int64(r.CPUPercent)})
		}
		if u.Peers != nil {
			m = append(m, etf.MapEntry{Key: keyPeers, Value: int64(*u.Peers)})
		}
	}
	return m
}

// parseUsage reads the answer of get_resource_usage/0. Further keys are ignored.
func parseUsage(t etf.Term) (u Usage, err error) {
	fail := func(err error) (Usage, error) { return Usage{}, fmt.Errorf("resource usage: %w", err) }
	m, ok := t.(etf.Map)
	if !ok {
		return fail(fmt.Errorf("%w: not a map", ErrTerm))
	}
	if _, ok := field(m, "node").(etf.Atom); !ok {
		return fail(fmt.Errorf("%w: no node", ErrTerm))
	}
	if u.ForwardedTracks, err = count(m, "forwarded_tracks_number"); err != nil {
		return fail(err)
	}
	if u.Rooms, err = count(m, "rooms_number"); err != nil {
		return fail(err)
	}
	if u.Served, err = count(m, keyServed); err != nil {
		u.Served = -1
	}
	if u.UnderWay, err = count(m, keyUnderWay); err != nil {
		u.UnderWay = 0
	}
	if u.New, err = count(m, keyNew); err != nil {
		u.New = 0
	}
	if peers, err := count(m, keyPeers); err == nil {
		u.Peers = &peers
	}
	// These are 0 if they are missing.
	u.Resources.MaxTracks, _ = count(m, keyMaxTracks)
	u.Resources.MilliCPUs, _ = count(m, keyMilliCPUs)
	u.Resources.CPUPercent, _ = count(m, keyCPUPercent)
	return u, nil
}
