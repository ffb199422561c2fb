package forward

import (
	"time"

	"github.com/fjord-media/fjord/sfu/internal/bwe"
	"github.com/fjord-media/fjord/sfu/internal/random"
	"github.com/fjord-media/fjord/sfu/tally"
	"github.com/fjord-media/fjord/sfu/transport"
)

// Options say what a client supports.
type Options struct {
	// Heartbeat sends an empty receiver report twice a second, by which the client detects a dead path.
	Heartbeat bool
	// Adaptive says that the client follows LayersWanted and RedundancyWanted.
	Adaptive bool
	// CacheKeyFrames is for a publisher that may ignore keyframe requests.
	CacheKeyFrames bool
	// AnnouncesMuted sends a few packets for a muted track, to a client that reports a track only at its first packet.
	AnnouncesMuted bool
	// DelaysAudio says that the client follows PlayoutDelay with the audio of the same source. Any other is asked for less.
	DelaysAudio bool
}

// Link is the media of one client, in both directions. RTP, RTCP and Tick run on the client's media
// goroutine. The other methods run on its mailbox, unless they say otherwise.
type Link struct {
	Side // of a transport that carries both directions

	node     *Node
	options  Options
	listener Listener
	meter    *Meter
	tally    *tally.Shard
	up       *uplink
	down     *downlink
}

// NewLink returns a link that sends and receives nothing before Attach. It reports into meter.
func (n *Node) NewLink(o Options, meter *Meter, listener Listener) *Link {
	l := newLink(n, o, meter, listener)
	l.up.pool = n.socket.Pool()
	l.down.bandwidth.estimator = bwe.New(firstEstimate)
	return l
}

func newLink(n *Node, o Options, meter *Meter, listener Listener) *Link {
	l := &Link{node: n, options: o, listener: listener, meter: meter, tally: n.tally.Shard()}
	l.Side = Side{link: l, uplink: true, downlink: true}
	l.up = &uplink{link: l, tally: l.tally, overload: n.overload, sources: map[uint32]*source{}}
	l.up.ssrc = random.Uint32()
	l.up.config.Store(&Inputs{})
	l.down = newDownlink(l)
	return l
}

// Attach gives the link its transport, once.
func (l *Link) Attach(t *transport.Session) {
	l.meter.beginSession()
	l.up.transport.Store(t)
	l.down.transport.Store(t)
}

// AttachDownlink follows Attach, and gives all that the client receives a transport of its own.
func (l *Link) AttachDownlink(t *transport.Session) {
	l.up.transport.Load().SetPeriod(settledTick) // until the client sends media
	t.AllowInline()
	l.down.transport.Store(t)
}

// Quality is that of all the peer's media so far.
func (l *Link) Quality() Quality { return l.meter.Quality() }

// Receive applies the inputs of an answer.
func (l *Link) Receive(c *Inputs) { l.up.use(c) }

// Now is the node's monotonic time in nanoseconds.
func (l *Link) Now() int64 { return l.node.socket.Now() }

// CNAME is the RTCP name of all streams that the client receives.
func (l *Link) CNAME() string { return l.down.cname }

// noteSilence goes by whichever transport has had a packet last.
func (l *Link) noteSilence(now int64) {
	up, down := l.up.transport.Load(), l.down.transport.Load()
	if up == nil || down == nil {
		return
	}
	silence := up.Silence()
	if down != up {
		silence = min(silence, down.Silence())
	}
	l.meter.silence.Store(silence)
	// A transport that has never had a route counts its silence from its creation.
	if up.Route() != nil || down.Route() != nil {
		l.meter.notePacket(now - silence)
	}
}

// RequestKeyFrames asks for keyframes of all that the client sends and receives.
func (l *Link) RequestKeyFrames() {
	now := l.up.now()
	for _, d := range *l.down.list.Load() {
		l.down.keyFrame(d.ssrc, now)
	}
	for _, line := range l.up.config.Load().mids {
		if t := line.track.live(); t != nil {
			for _, v := range t.variants {
				v.RequestKeyFrame(now)
			}
		}
	}
}

// ReportPlayback takes the client's own measurements. Its RTT counts only while the server has none,
// as for a client that only publishes.
func (l *Link) ReportPlayback(p Playback) {
	if l.down.transport.Load() == nil {
		return
	}
	l.meter.played(p)
	if p.RoundTripMs != nil && l.down.roundTrip.Load() == 0 {
		l.meter.roundTrip(time.Duration(*p.RoundTripMs) * time.Millisecond)
	}
}

// LinkStats describes the path to a client.
type LinkStats struct {
	Bandwidth int           // estimated, in bit/s
	RoundTrip time.Duration // 0: not known
	Protocol  string        // "": there is no path
	Relayed   bool          // through TURN
}

// Stats may be called from any goroutine.
func (l *Link) Stats() LinkStats {
	stats := LinkStats{Bandwidth: l.down.bandwidth.estimator.Estimate(), RoundTrip: time.Duration(l.down.roundTrip.Load())}
	if t := l.down.transport.Load(); t != nil {
		if route := t.Route(); route != nil {
			stats.Protocol, stats.Relayed = route.Protocol(), route.Relayed()
		}
	}
	return stats
}

// emit may be called from any goroutine.
func (l *Link) emit(e Event) { l.listener.Post(func() { l.listener.Media(e) }) }
