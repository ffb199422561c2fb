package forward

import (
	"sync/atomic"

	"github.com/pion/rtcp"

	"github.com/fjord-media/fjord/sfu/codec"
	"github.com/fjord-media/fjord/sfu/internal/voice"
	"github.com/fjord-media/fjord/sfu/rtp"
	"github.com/fjord-media/fjord/sfu/vad"
)

// UpTrack is a track that a client publishes, from its receiver's side.
type UpTrack struct {
	link    *Link
	config  TrackConfig
	offered string                // the client's id for it, which may differ from the published one
	track   atomic.Pointer[Track] // nil: not published yet, or not permitted
	ssrcs   []atomic.Uint32       // by variant; 0: nothing came yet
	backup  *UpTrack              // nil: none
	needed  atomic.Int32          // of a backup: how many layers the client should send

	// of the media goroutine
	frames   frameParser
	dynacast dynacast
	vad      vad.Detector
	rids     RIDMap
	epochs   []uint32 // by variant: how many streams it has come from
}

// NewUpTrack returns a receiver that drops its packets until SetTrack.
func (l *Link) NewUpTrack(offered string, c TrackConfig, rids RIDMap) *UpTrack {
	variants := max(1, len(c.RIDs))
	u := &UpTrack{
		link: l, config: c, offered: offered, rids: rids, frames: frameParser{payload: codec.For(c.Codec)},
		ssrcs: make([]atomic.Uint32, variants), epochs: make([]uint32, variants),
	}
	u.config.KeyFrame, u.config.CacheKeyFrame = u.requestKeyFrame, l.options.CacheKeyFrames
	u.config.fetch = u.fetch
	if c.backup != nil {
		u.backup = l.NewUpTrack(offered, *c.backup, RIDMap{})
		u.config.backup = &u.backup.config
	}
	return u
}

// Offered is the client's id for the track.
func (u *UpTrack) Offered() string { return u.offered }

// Config is what the track must be published with.
func (u *UpTrack) Config() TrackConfig { return u.config }

// Track is nil while the packets are dropped.
func (u *UpTrack) Track() *Track { return u.track.Load() }

// SetTrack says where the packets go; nil: they are dropped.
func (u *UpTrack) SetTrack(t *Track) {
	u.track.Store(t)
	if u.backup == nil {
		return
	}
	if t != nil {
		t = t.backup
	}
	u.backup.track.Store(t)
}

func (u *UpTrack) simulcast() bool { return len(u.config.RIDs) > 0 }

// requestKeyFrame sends a PLI (RFC 4585 §6.3.1). A variant of which nothing
// came needs none: it begins with a key frame.
func (u *UpTrack) requestKeyFrame(variant int) {
	if u.config.Kind != Video || variant < 0 || variant >= len(u.ssrcs) {
		return
	}
	if ssrc := u.ssrcs[variant].Load(); ssrc != 0 {
		u.link.up.send(&rtcp.PictureLossIndication{SenderSSRC: u.link.up.ssrc, MediaSSRC: ssrc})
	}
}

// live is the track if its packets are forwarded: nil while it is muted or not published.
func (u *UpTrack) live() *Track {
	if t := u.track.Load(); t != nil && t.MutedBy() == "" {
		return t
	}
	return nil
}

// detectSpeech takes the audio level of a packet.
func (u *UpTrack) detectSpeech(level uint8, p *rtp.Packet) {
	u.vad.Packet(level, p.Sequence, p.Timestamp)
	t := u.track.Load()
	if t == nil {
		return
	}
	if t.MutedBy() != "" {
		level = voice.Silence
	}
	NoteLevel(t, level, p)
	speech := u.vad.Speech() && t.MutedBy() == ""
	if was, _ := t.Speech(); was != speech {
		t.SetSpeech(speech)
		u.link.emit(OwnSpeech{Track: t, On: speech})
	}
}
