//go:build e2e

package compat_test

import (
	"fmt"
	"net/http"
	"sync"
	"time"
)

func plainReceiver(r *trial) { trackAttendance(r, habits{}, 2) }

// selectiveReceiver responds with 400 to the types that it has no clause for, as Phoenix does.
func selectiveReceiver(r *trial) {
	trackAttendance(r, habits{refuse: func(e event) int {
		switch e.kind {
		case "peer_connected", "peer_disconnected", "peer_deleted": // a room that ends sends only the last
			return 0
		}
		return http.StatusBadRequest
	}}, 10)
}

// redirectingReceiver handles each event and responds with 302, as Google Apps Script does.
func redirectingReceiver(r *trial) { trackAttendance(r, habits{redirect: true}, 2) }

// trackAttendance has a participant join each meeting before an outage, and another one after it.
func trackAttendance(r *trial, h habits, meetings int) {
	var rooms []string
	for i := range meetings {
		rooms = append(rooms, fmt.Sprint("meeting-", i))
	}
	hooks := newReceiver(r.t, h)
	b := newBackend(r, hooks.roomOptions)
	if !r.succeeds("the meetings start", each(rooms, b.join)) {
		return
	}
	r.conclude(required("meetings whose participants are known", meetings, count(rooms, hooks.knowsParticipants(b))))

	r.interrupt(b.addresses[rooms[0]])
	r.restore()
	r.succeeds("participants join after the outage", each(rooms, b.join))
	r.observe(settleTime)
	r.conclude(
		required("meetings whose participants are known after the outage", meetings, count(rooms, hooks.knowsParticipants(b))),
		required("meetings whose departures are known", meetings, count(rooms, hooks.knowsDepartures(b))),
	)
}

// slowReceiver takes 12 s for each event.
func slowReceiver(r *trial) {
	const delay = 12 * time.Second
	hooks := newReceiver(r.t, habits{delay: delay})
	b := newBackend(r, hooks.roomOptions)
	r.timeout += 4 * delay // a room has that many events before the one that a check needs
	before, after := []string{"standup"}, []string{"retro"}
	if !r.succeeds("a meeting starts", each(before, b.join)) {
		return
	}
	r.conclude(required("meetings whose participants are known", 1, count(before, hooks.knowsParticipants(b))))

	r.interrupt(b.addresses[before[0]])
	r.restore()
	// It has another id, or its events would wait a minute for those of the first meeting.
	r.succeeds("a meeting starts after the outage", each(after, b.join))
	r.conclude(
		required("meetings whose participants are known after the outage", 1, count(after, hooks.knowsParticipants(b))),
		required("meetings whose departures are known", 1, count(before, hooks.knowsDepartures(b))),
	)
}

// reusedRoomIDs deletes its record of a meeting before the room, so the room's last webhooks get
// 404. The next meeting has the same id. One id is deleted before the outage, and one after it.
func reusedRoomIDs(r *trial) {
	var deleted sync.Map
	hooks := newReceiver(r.t, habits{refuse: func(e event) int {
		if _, ok := deleted.Load(e.room); ok {
			return http.StatusNotFound
		}
		return 0
	}})
	b := newBackend(r, hooks.roomOptions)
	holdMeeting := func(room string) bool {
		if !r.succeeds("the first "+room+" starts", b.join(room)) {
			return false
		}
		r.conclude(required("the first "+room+" has its participant", 1, count([]string{room}, hooks.knowsParticipants(b))))
		deleted.Store(room, true)
		return r.succeeds("the first "+room+" ends", b.deleteRoom(room))
	}
	if !holdMeeting("standup") {
		return
	}
	r.interrupt(b.addresses["standup"])
	r.restore()
	if !holdMeeting("retro") {
		return
	}
	time.Sleep(settleTime)

	rooms := []string{"standup", "retro"}
	r.succeeds("the ids are free", each(rooms, b.ensureRoom))
	time.Sleep(settleTime) // no server can recall a retry that was in flight when the room was created
	deleted.Clear()
	r.succeeds("the next meetings start", each(rooms, b.join))
	r.observe(20 * time.Second)
	r.conclude(
		required("meetings whose participants are known", len(rooms), count(rooms, hooks.knowsParticipants(b))),
		required("running meetings ended by a stale event", 0, count(rooms, func(room string) bool { return hooks.meeting(room).endings > 0 })),
	)
}
