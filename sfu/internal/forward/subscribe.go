package forward

import (
	"strings"

	"github.com/fjord-media/fjord/sfu/internal/random"
)

// Format is how a subscriber has negotiated a track's codec.
type Format struct {
	Name         string
	PayloadType  uint8
	RTX          uint8 // payload type, 0: none
	RED          uint8 // payload type, 0: none
	NACK         bool
	ClockRate    int
	TransportID  uint8 // of the transport-wide sequence number, 0: none
	DescriptorID uint8 // of the dependency descriptor, 0: none
	PlayoutID    uint8 // of the playout delay, 0: none
}

// forTrack has no RED for an encrypted track, because browsers decrypt a payload before they unpack RED.
func (f Format) forTrack(t *Track) Format {
	if t.config.Encrypted {
		f.RED = 0
	}
	return f
}

// Subscription says how to send a track to a client.
type Subscription struct {
	Track     *Track
	Format    Format
	SSRC, RTX uint32
	Target    Target
	Paused    bool
	// Previous must be set if the SSRCs were used before. See succession.go.
	Previous *Inheritance
	// Switched says that the m-line may have carried another track. Audio then begins at the speaker's
	// newest onset, unless that is from before Since.
	Switched bool
	Since    int64
	// Urgent requests a remote track from its node at once, instead of at the relay's next tick.
	Urgent bool
}

// Stream is a running subscription. Its methods run on the mailbox.
type Stream interface {
	// SetTarget changes the video quality that the client asks for.
	SetTarget(Target)
	// SetPaused stops the stream, or continues it from a keyframe.
	SetPaused(bool)
	// AllowPlayoutDelay says whether the client may be asked to delay this video. It may at first.
	AllowPlayoutDelay(bool)
	// End stops the stream.
	End()
	// Supersede gives up the stream's SSRCs for good, so that another stream may continue them.
	Supersede(now int64) Inheritance
}

// CanSend reports whether the link has SRTP keys.
func (l *Link) CanSend() bool {
	t := l.down.transport.Load()
	return t != nil && t.Sealer() != nil
}

// Subscribe starts a stream. CanSend must be true. If the track has ended, running is false, but the
// stream still holds the numbers of s.Previous.
func (l *Link) Subscribe(s Subscription) (stream Stream, running bool) {
	d := l.newDownTrack(s)
	now := l.Now()
	seamless := s.Previous != nil && d.inherit(*s.Previous, now)
	if s.Switched {
		d.switchSource(s.Since, now)
	} else if s.Previous != nil {
		d.playout.inherit(s.Previous.PlayoutDelay, l.playoutLimit(), now)
	}
	if s.Target != (Target{}) {
		d.SetTarget(s.Target)
	}
	if !s.Track.Subscribe(d) {
		return d, false
	}
	l.down.add(d)
	d.choose(now)
	if seamless || s.Urgent {
		s.Track.demand()
	}
	if seamless {
		d.catchUp()
	}
	return d, true
}

func (l *Link) newDownTrack(s Subscription) *downTrack {
	sealer := l.down.transport.Load().Sealer()
	d := &downTrack{link: l, down: l.down, track: s.Track, codec: s.Format.forTrack(s.Track), ssrc: s.SSRC, rtx: s.RTX, stream: sealer.Stream()}
	d.rewrite.begin(s.Format.ClockRate)
	d.rewrite.renumber = strings.EqualFold(s.Format.Name, "VP8")
	d.choice = newChoice(s.Track)
	d.choice.paused = s.Paused
	if l.down.bandwidth.limited.Load() { // it starts small, until the next allocation
		d.choice.limit, d.choice.grantedRate = 0, 0
	}
	if s.Track.Kind() == Audio {
		d.audio = &downAudio{}
	}
	if s.Format.RTX != 0 {
		d.repair = repair{stream: sealer.Stream(), sequence: random.Uint32() & 0x7fff}
	} else if s.Track.Kind() == Video && s.Format.NACK {
		d.sealed = make(sealedLog, 1)
	}
	return d
}

// End implements Stream.
func (d *downTrack) End() {
	d.ended = true
	d.track.Unsubscribe(d)
	d.down.remove(d)
	d.down.pacing.discard(d)
}

// announce reports which variant the client receives now.
func (d *downTrack) announce(variant int, reason string) {
	d.link.listener.Post(func() {
		d.link.meter.mediaFlows(d.down.transport.Load())
		d.link.listener.Media(LayerSwitched{Track: d.track, RID: d.track.variants[variant].rid, Reason: reason})
	})
}

// Speech implements listener.
func (d *downTrack) Speech(on bool) {
	d.link.listener.Post(func() {
		if !d.ended {
			d.link.listener.Media(Speech{Track: d.track, On: on})
		}
	})
}
