package sfu

import "github.com/fjord-media/fjord/sfu/rtp"

// MutedBy says who has muted a track; empty: nobody.
type MutedBy string

// Who mutes tracks. What the server has muted, its peer cannot unmute.
const (
	MutedByPeer   MutedBy = "peer"
	MutedByServer MutedBy = "server"
)

// MutedBy says who has muted the track.
func (t *Track) MutedBy() MutedBy { return *t.mutedBy.Load() }

// MuteTrack tells everybody that a track is muted, or no longer. Its publisher writes nothing
// into a muted track. Repetitions and unknown tracks are ignored.
func (m *Member) MuteTrack(id string, by MutedBy) {
	m.room.mu.Lock()
	defer m.room.mu.Unlock()
	t := m.track(id)
	if t == nil || t.MutedBy() == by {
		return
	}
	t.mutedBy.Store(&by)
	if by != "" && t.Kind() == Audio {
		t.SetSpeech(false)
	}
	t.loudness.changed()
	m.room.broadcast(nil, TrackMuted{Track: t, By: by})
	m.report(TrackMetadataUpdated{Endpoint: m.info.ID, Track: t.infoLocked()})
}

// live is the track if its packets are forwarded: nil while it is muted or not published.
func (u *upTrack) live() *Track {
	if t := u.track.Load(); t != nil && t.MutedBy() == "" {
		return t
	}
	return nil
}

// detectSpeech takes the audio level of a packet.
func (u *upTrack) detectSpeech(level uint8, p *rtp.Packet) {
	u.vad.Packet(level, p.Sequence, p.Timestamp)
	t := u.track.Load()
	if t == nil {
		return
	}
	if t.MutedBy() != "" {
		level = silentLevel
	}
	t.loudness.take(level, p)
	speech := u.vad.Speech() && t.MutedBy() == ""
	if was, _ := t.Speech(); was != speech {
		t.SetSpeech(speech)
		u.session.tellOwnSpeech(t, speech)
	}
}
