package livekit

import (
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// While a participant speaks, its level is sent at most so often, and only if it has changed by levelStep.
const (
	speakerPeriod = 500 * time.Millisecond
	levelStep     = 0.1
)

// speakers are the client itself and the participants whose audio it receives, while they speak.
type speakers struct {
	call      *call
	tracks    []*forward.Track
	scheduled bool

	Levels map[string]float32 // as the client knows them, by sid
}

func (s *speakers) note(t *forward.Track, on bool) {
	if s.tracks = slices.DeleteFunc(s.tracks, func(o *forward.Track) bool { return o == t }); on {
		s.tracks = append(s.tracks, t)
	}
	if s.call.joined {
		s.update()
	}
}

func (s *speakers) schedule() {
	if s.scheduled || len(s.Levels) == 0 {
		return
	}
	s.scheduled = true
	s.call.session.After(speakerPeriod, func() {
		s.scheduled = false
		s.update()
	})
}

func (s *speakers) update() {
	levels := map[string]float32{}
	s.tracks = slices.DeleteFunc(s.tracks, func(t *forward.Track) bool {
		on, _ := t.Speech()
		return !on || forward.Closed(t) || t.MutedBy() != ""
	})
	for _, t := range s.tracks {
		if sid := s.call.roster.sidOf(t.Owner()); sid != "" {
			levels[sid] = max(levels[sid], forward.Level(t), 0.01)
		}
	}
	var changes []*lkpb.SpeakerInfo
	for sid := range s.Levels {
		if levels[sid] == 0 {
			changes = append(changes, &lkpb.SpeakerInfo{Sid: sid})
		}
	}
	for sid, level := range levels {
		if known := s.Levels[sid]; known != 0 && max(known-level, level-known) < levelStep {
			levels[sid] = known
		} else {
			changes = append(changes, &lkpb.SpeakerInfo{Sid: sid, Level: level, Active: true})
		}
	}
	s.Levels = levels
	s.tell(changes)
	s.schedule()
}

func (s *speakers) tell(changes []*lkpb.SpeakerInfo) {
	if len(changes) > 0 {
		s.call.tell(&lkpb.SignalResponse{Message: &lkpb.SignalResponse_SpeakersChanged{SpeakersChanged: &lkpb.SpeakersChanged{Speakers: changes}}})
	}
}

// resume sends the state of all publishers, because the client may have missed the end of a speech.
func (s *speakers) resume() {
	state := func(sid string) *lkpb.SpeakerInfo {
		return &lkpb.SpeakerInfo{Sid: sid, Level: s.Levels[sid], Active: s.Levels[sid] > 0}
	}
	all := []*lkpb.SpeakerInfo{state(s.call.self.Profile.SID)}
	for _, p := range s.call.roster.Others {
		if len(p.Tracks) > 0 {
			all = append(all, state(p.sid))
		}
	}
	s.tell(all)
}
