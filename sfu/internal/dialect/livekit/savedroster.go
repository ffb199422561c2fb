package livekit

import "encoding/json"

// savedParticipant is a participant in the report of a move.
type savedParticipant struct {
	Endpoint endpoint
	SID      string
	Tracks   []*remoteTrack
	Role     role `json:",omitzero"`
}

// MarshalJSON implements json.Marshaler.
func (p *participant) MarshalJSON() ([]byte, error) {
	return json.Marshal(savedParticipant{Endpoint: p.endpoint, SID: p.sid, Tracks: p.Tracks, Role: p.Role})
}

// UnmarshalJSON implements json.Unmarshaler. roster.restore must follow.
func (p *participant) UnmarshalJSON(text []byte) error {
	var saved savedParticipant
	err := json.Unmarshal(text, &saved)
	*p = participant{description: &description{endpoint: saved.Endpoint, sid: saved.SID}, Tracks: saved.Tracks, Role: saved.Role}
	return err
}

// save keeps only the last departure of each identity.
func (r *roster) save() *roster {
	r.Departed = r.lastDepartures()
	return r
}

// restore completes the descriptions. They keep the sids that the client knows.
func (r *roster) restore() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counts = counts{}
	for _, p := range r.Others {
		whole := newDescription(p.endpoint, r.call.socket.log)
		whole.sid, p.description = p.sid, whole
		r.counts.add(p, 1)
	}
}
