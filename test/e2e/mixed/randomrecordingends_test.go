package mixed

// The histories of TestRandomRecordings, in which the backend also ends meetings.

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/marks"
	"github.com/fjord-media/fjord/internal/testkit/s3model"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// TestRandomRecordingsOfMeetings also checks that no file or playlist has two meetings.
func TestRandomRecordingsOfMeetings(t *testing.T) {
	kinds := []s3model.Kind{{}, {WriteOnce: true}, {PutOnly: true}}
	for number := range simlab.Seeds(t, len(kinds), 100) {
		t.Run(fmt.Sprint("seed ", number), func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				h := startHistory(t, rand.New(rand.NewPCG(number, 0)), kinds[number%uint64(len(kinds))])
				h.endings = rand.New(rand.NewPCG(number, 156))
				h.perform()
				h.check()
			})
		})
	}
}

// endedMeeting is a request to end one, and its response.
type endedMeeting struct {
	room        string
	from, until time.Time
}

// endMeeting waits for no fault of the store, but needs all nodes: one that learns of an end late, after the
// next guests have joined, cannot tell them from the last. Any fault may follow at once.
func (h *recordedCalls) endMeeting(r *recordedRoom) {
	hasFaultyNode := slices.ContainsFunc(h.faults, func(f *historyFault) bool { return f.node != nil }) ||
		slices.ContainsFunc(h.stalls, func(s nodeStall) bool { return s.covers(time.Now()) })
	if h.endings == nil || h.endings.IntN(2) > 0 || r.sid == "" || hasFaultyNode {
		return
	}

	from := time.Now()
	if status, _ := h.ask(apiRequest{http.MethodPost, "/room/" + r.name + "/end", ""}); status != http.StatusNoContent {
		return
	}
	h.ended = append(h.ended, endedMeeting{r.name, from, time.Now()})
	for _, s := range r.speakers {
		s.hangUp()
	}

	if h.endings.IntN(3) == 0 {
		h.failNode(r)
	}
	h.pass(upTo(h.endings, 2*time.Second))
	h.join(r, r.speakers[0])
}

// isCutOff reports whether a mark was sent so close to an end that its speaker may have been removed.
func (h *recordedCalls) isCutOff(e *lkpb.EgressInfo, m marks.Mark) bool {
	return slices.ContainsFunc(h.ended, func(end endedMeeting) bool {
		return end.room == e.RoomName && m.At.After(end.from.Add(-marks.Tolerance)) && !m.At.After(end.until)
	})
}

// judgeMeetings takes the marks of one file or playlist.
func (v *verdict) judgeMeetings(e *lkpb.EgressInfo, location string, found []marks.Mark) {
	for _, end := range v.ended {
		isEarlier := func(m marks.Mark) bool { return m.At.Before(end.from.Add(-marks.Tolerance)) }
		isLater := func(m marks.Mark) bool { return m.At.After(end.until.Add(marks.Tolerance)) }
		if end.room == e.RoomName && slices.ContainsFunc(found, isEarlier) && slices.ContainsFunc(found, isLater) {
			v.fail("TWO MEETINGS: %s of %s continues after the end at %s", location, e.EgressId, clockOf(end.from))
		}
	}
}
