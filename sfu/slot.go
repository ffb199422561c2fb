package sfu

import "errors"

// slot is an m-line on which the client receives, or will once it has offered
// one. Slots are never taken away: the counts in offerData must not fall. One
// whose track is gone waits for another of its kind.
type slot struct {
	kind    Kind
	mid     string // empty before the first answer
	track   *Track // nil: free
	mapped  bool   // the client's map of mids names the track
	leaving bool   // the track is gone, but the client must be told later
	stale   bool   // the track is gone, but its endpoint may publish it again
	idle    bool   // answered as inactive since it became free, or never answered
	counted bool   // the client has been asked to offer it
	paused  bool   // the client does not want the track for now
	spare   bool   // free, and reserved for a speaker; see fitspeakers.go
	down    *downTrack
	stream  string // msid of the track
	ssrc    uint32
	rtx     uint32
	codec   outCodec // of the newest answer
	sending bool     // the newest answer says sendonly

	unsupported bool // it was reported that the client cannot decode the track

	former    *Track       // the last track that the slot carried, for a client that offers once; see resume
	ended     *downTrack   // the last subscription with these SSRCs, if another may continue it
	inherited *inheritance // the same, of another node

	// of a pool
	switched  bool  // the next subscription has another source than the last
	emptiedAt int64 // 0: never
}

// outCodec is how a subscriber wants a track.
type outCodec struct {
	name         string
	payloadType  uint8
	rtx          uint8 // payload type, 0: none
	red          uint8 // payload type, 0: none
	nack         bool
	clockRate    int
	transportID  uint8 // of the transport-wide sequence number, 0: none
	descriptorID uint8 // of the dependency descriptor, 0: none
}

// place gives a track a slot: a free one, or a new one.
//
// Each track has a stream of its own, as with the original, though browsers keep
// sound and picture in step only within one. The SDKs hand applications the stream of
// each track, and those play it in an element for each (srcObject = ctx.stream): if
// microphone and camera shared one, the picture would be there twice, and the voice
// would come from both elements and go on when one is muted.
func (s *session) place(t *Track) {
	l := s.vacancy(t.Kind())
	if l == nil {
		l = s.addSlot(t.Kind())
	}
	s.placeOn(l, t)
}

func (s *session) addSlot(kind Kind) *slot {
	l := &slot{kind: kind, idle: true}
	s.slots = append(s.slots, l)
	return l
}

func (s *session) placeOn(l *slot, t *Track) {
	l.track, l.mapped, l.leaving, l.idle, l.sending, l.paused = t, false, false, false, false, false
	l.unsupported, l.ended, l.inherited = false, nil, nil
	l.stream, l.ssrc, l.rtx = randomName(16), s.freshSSRC(), s.freshSSRC()
}

// vacancy is a free slot, nil: there is none.
func (s *session) vacancy(kind Kind) *slot {
	for _, l := range s.slots {
		if l.kind == kind && l.track == nil && l.idle && !l.spare {
			return l
		}
	}
	return nil
}

// maxUsedSSRCs bounds what a client can make the server remember by subscribing again and again.
const maxUsedSSRCs = 1 << 18

var errTooManySSRCs = errors.New("the connection has received too many tracks in its life")

// freshSSRC picks a number that no other slot has: reuse under one key would
// repeat nonces.
func (s *session) freshSSRC() uint32 {
	for {
		n := randomUint32()
		if n == 0 || s.down.used[n] {
			continue
		}
		s.down.used[n] = true
		return n
	}
}

func (s *session) slotOf(t *Track) *slot {
	for _, l := range s.slots {
		if l.track == t {
			return l
		}
	}
	return nil
}

func (s *session) slotOfID(id string) *slot {
	for _, l := range s.slots {
		if l.track != nil && l.track.ID() == id {
			return l
		}
	}
	return nil
}

// stillLeaving reports whether the client has yet to be told that an earlier track of the same id
// is gone. It would take that for the end of the new one.
func (s *session) stillLeaving(t *Track) bool {
	l := s.slotOfID(t.ID())
	return l != nil && l.leaving
}

// free takes the track off the slot.
func (l *slot) free() {
	l.unlink()
	l.track, l.mapped, l.leaving, l.stale = nil, false, false, false
	l.idle = l.mid == "" // the next answer must say inactive first
}

// unlink ends the forwarding.
func (l *slot) unlink() {
	if l.down == nil {
		return
	}
	d := l.down
	l.down = nil
	d.end()
}
