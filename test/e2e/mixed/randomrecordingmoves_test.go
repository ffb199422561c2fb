package mixed

// The participant of TestRandomRecordings whom the backend moves between the rooms.

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// leaveTime is how long after a move the files of its old room may last.
const leaveTime = 4 * time.Second

// visitor is a LiveKit client with a silent microphone.
type visitor struct {
	*pupil
	moves []visitorMove
}

// visitorMove is one that has succeeded while all nodes were in order.
type visitorMove struct {
	track string // in the old room
	at    time.Time
}

func (h *recordedCalls) inviteVisitor() {
	if h.twists == nil || h.twists.IntN(3) > 0 {
		return
	}

	l := &breakoutLab{secret: sampleSecret, grantsLab: &grantsLab{layoutLab: &layoutLab{Cluster: h.Cluster, t: h.t}}}
	l.microphones.Store(true)
	h.visitor = &visitor{pupil: l.attend(h.twists.IntN(len(h.Nodes)), "visitor", h.rooms[0].name, "")}
}

func (h *recordedCalls) dismissVisitor() {
	if v := h.visitor; v != nil {
		v.set(&v.delay, -1)
		v.current().leave()
	}
}

// moveVisitor first records its track.
func (h *recordedCalls) moveVisitor() {
	v := h.visitor
	if v == nil || h.twists.IntN(3) > 0 || h.rooms[0].sid == "" || h.rooms[1].sid == "" {
		return
	}

	to := h.rooms[1-slices.IndexFunc(h.rooms[:], func(r *recordedRoom) bool { return r.name == v.room })].name
	grants := fmt.Sprintf(`{"iss":"key","exp":4e9,"video":{"roomAdmin":true,"room":%q,"destinationRoom":%q}}`, v.room, to)
	request := func(method, fields string) (int, string) {
		backend := oneOf(h.twists, h.reachable()...).As(testkit.SignJWT(sampleSecret, `{"alg":"HS256"}`, grants))
		status, body, _ := backend.Do(http.MethodPost, "/twirp/livekit.RoomService/"+method, fmt.Sprintf(`{"room":%q,"identity":"visitor"%s}`, v.room, fields))
		h.note("%s of the visitor in %s%s: %d", method, v.room, fields, status)
		return status, body
	}

	status, body := request("GetParticipant", "")
	if status != http.StatusOK {
		return
	}
	tracks := decodeResponse[struct{ Tracks []struct{ SID string } }](h.t, body).Tracks
	if len(tracks) == 0 {
		return
	}
	h.start("Egress/StartTrackEgress", fmt.Sprintf(`{"roomName":%q,"trackId":%q,"file":{"filepath":"visitor-{track_id}",%s}}`, v.room, tracks[0].SID, s3Field(h.endpoint)))
	h.pass(time.Second + upTo(h.twists, 2*time.Second))

	isCalm := len(h.stalls) == 0 && !slices.ContainsFunc(h.faults, func(f *historyFault) bool { return f.node != nil })
	if status, _ = request("MoveParticipant", fmt.Sprintf(`,"destinationRoom":%q`, to)); status != http.StatusOK {
		return
	}
	v.room = to
	if isCalm {
		v.moves = append(v.moves, visitorMove{tracks[0].SID, time.Now()})
		h.pass(leaveTime)
	}
}

// judgeMoves expects an egress of the visitor to have ended as after a leave.
func (v *verdict) judgeMoves(e *lkpb.EgressInfo) {
	if v.visitor == nil {
		return
	}

	for _, m := range v.visitor.moves {
		isOfMove := e.GetTrack().GetTrackId() == m.track && e.StartedAt < m.at.UnixNano() && len(e.FileResults) > 0
		if isOfMove && e.FileResults[0].EndedAt > m.at.Add(leaveTime).UnixNano() {
			v.fail("LATE: %s has run until %s, after a move at %s", e.EgressId, clockOf(time.Unix(0, e.FileResults[0].EndedAt)), clockOf(m.at))
		}
	}
}
