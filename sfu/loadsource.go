package sfu

import (
	"github.com/fjord-media/fjord/internal/wire/mediaload"
	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// loadSource implements mediaload.Source.
type loadSource struct{ engine *Engine }

func (s loadSource) Counters() mediaload.Counters {
	e := s.engine
	kernel, sums := e.socket.Kernel(), e.tally.Sum()
	c := mediaload.Counters{
		Port: e.MediaAddr().Port(), ReceiveBuffer: kernel.ReceiveBuffer, SendBuffer: kernel.SendBuffer,
		KernelDropped: kernel.Dropped, Dropped: sums.Dropped, Unsent: sums.Unsent, ReportedLost: sums.Unreceived,
		LateAudio: e.lateAudio.Frames(),
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	c.Rooms = len(e.rooms)
	return c
}

func (s loadSource) Census() mediaload.Census {
	census := mediaload.Census{Viewers: map[mediaload.ViewerID]mediaload.Viewer{}}
	for _, r := range s.engine.list() {
		addRoom(&census, r)
	}
	return census
}

func addRoom(census *mediaload.Census, r *Room) {
	members, tracks := r.present()
	peers := map[*forward.Link]string{}
	for _, p := range members {
		tracks = append(tracks, p.tracks...)
		if p.link != nil {
			peers[p.link] = p.info.ID
		}
	}
	census.Clients += len(peers)
	counter := forward.NewCounter() // the first reading has each subscription's totals
	for _, t := range forward.WithBackups(tracks...) {
		if t.Kind() == Video {
			census.VideoTracks++
		} else {
			census.AudioTracks++
		}
		offered := 0
		for _, v := range t.Variants() {
			offered = max(offered, v.Measured())
		}
		for link, received := range counter.Received(t) {
			peer, present := peers[link]
			if !present {
				continue
			}
			id, path := mediaload.ViewerID{Room: r.id, Peer: peer}, link.Stats()
			v := census.Viewers[id]
			v.Packets += received.Flow.Packets
			v.Bytes += received.Flow.Bytes
			v.Lost += received.Flow.Lost
			v.Offered += offered
			v.Reports, v.Estimate = path.RoundTrip > 0, path.Bandwidth
			census.Viewers[id] = v
		}
	}
}
