package server

import (
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// lostGroup has one record between an orderly stop and the next start. After a crash there is none, and any
// client may have missed a message.
const lostGroup = "lost"

// takeLostMessages precedes the first join.
func (s *server) takeLostMessages() {
	described, _ := s.state.Get(statestore.Messages, lostGroup, "") // the start has verified the file
	if described == nil {
		return
	}

	s.state.Drop(statestore.Messages, lostGroup)
	if !s.knowsAllMessages() {
		return
	}
	if err := s.frontend.media.NoteLostMessages(described); err != nil {
		s.main.Warn("Cannot read which messages the last stop has lost, so clients learn of a possible gap", "reason", err)
	}
}

// storeLostMessages follows the end of the media plane.
func (s *server) storeLostMessages() {
	if s.knowsAllMessages() {
		s.state.Put(statestore.Messages, lostGroup, "", s.frontend.media.LostMessages())
	}
}

// knowsAllMessages is false where other nodes accept a room's messages while this one is down, and may lose them.
func (s *server) knowsAllMessages() bool {
	return !s.spans() && s.frontend != nil && s.frontend.media != nil
}
