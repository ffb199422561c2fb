package forward

import "github.com/fjord-media/fjord/sfu/internal/prefetch"

// listedSubscribers is how many subscribers of a track are in its publisher's working set. With more,
// prefetchSubscribers overlaps their cache misses.
const listedSubscribers = 2

// updateWorkingSets tells the transport which memory the client's packets touch.
func (s Side) updateWorkingSets() {
	var audio, video, control prefetch.Set
	u, d := s.link.up, s.link.down
	conn := d.transport.Load()
	if control.Add(s.link); s.uplink {
		conn = u.transport.Load()
		u.addSources(&audio, Audio)
		u.addSources(&video, Video)
	}
	if s.downlink {
		control.Add(d, d.bandwidth.estimator)
	}
	if conn != nil {
		conn.SetWorkingSets(audio, video, control)
	}
}

// addSources adds the client's first track of a kind.
func (u *uplink) addSources(set *prefetch.Set, kind Kind) {
	var first *Track
	for _, s := range u.order {
		t := s.line.track.track.Load()
		if t == nil || t.Kind() != kind || first != nil && t != first {
			continue
		}
		if first == nil {
			first = t
			set.Add(u.link, u, u.config.Load(), s.line, s.line.track)
			prefetch.AddSlice(set, u.order, 1)
			prefetch.AddSlice(set, u.run, 1)
			addTrack(set, t)
		}
		set.Add(s, t.variants[s.variant], t.variants[s.variant].history)
	}
}

func addTrack(set *prefetch.Set, t *Track) {
	subscribers := t.subs.Load()
	set.Add(t, t.mutedBy.Load(), subscribers)
	prefetch.AddSlice(set, t.variants, 1)
	prefetch.AddSlice(set, *subscribers, listedSubscribers)
	for _, s := range (*subscribers)[:min(len(*subscribers), listedSubscribers)] {
		d, ok := s.(*downTrack)
		if !ok {
			continue
		}
		set.Add(d, d.audio, d.down)
		d.stream.AddState(set)
		if conn := d.down.transport.Load(); conn != nil {
			conn.AddSendState(set)
		}
	}
}
