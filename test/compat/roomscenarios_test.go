//go:build e2e

package compat_test

import (
	"errors"
	"slices"
	"strings"
	"time"
)

// getThenCreate has no webhooks. For each participant it gets the room, and creates it after 404.
func getThenCreate(r *trial) {
	b := newBackend(r, nil)
	if !r.succeeds("a meeting starts", b.join("standup")) {
		return
	}
	rooms := []string{"standup"}
	r.interrupt(b.addresses["standup"])
	if r.layout != single {
		rooms = append(rooms, "retro")
		r.succeeds("a new meeting starts during the outage", b.join("retro"))
		r.succeeds("the interrupted meeting continues during the outage", b.join("standup"))
	}
	r.restore()
	rooms = append(rooms, "review")
	r.succeeds("participants join after the outage", each(rooms, b.join))
	r.conclude(required("meetings that are one room", len(rooms), count(rooms, b.isOneRoom)))
}

// recreateAfterCrash creates a room again when it gets room_crashed, as backends for Fishjam do.
// Its invitations make the rooms persistent, so the node returns with copies of them.
func recreateAfterCrash(r *trial) {
	const purgeTimeout = 20 * time.Second
	// A second copy with a timeout causes a room_deleted, and one without stays visible. There
	// are two rooms of each kind, so that each node gets one.
	rooms := []string{"timed-1", "timed-2", "open-1", "open-2"}
	hooks := newReceiver(r.t, habits{})
	b := newBackend(r, func(room string) map[string]any {
		options := hooks.roomOptions(room)
		if strings.HasPrefix(room, "timed") {
			options["peerlessPurgeTimeout"] = int(purgeTimeout.Seconds())
		}
		return options
	})
	if !r.succeeds("the meetings start", each(rooms, b.join)) {
		return
	}
	r.succeeds("they get invitations", each(rooms, b.invite))
	address := b.addresses[rooms[0]]
	lost := slices.DeleteFunc(slices.Clone(rooms), func(room string) bool { return b.addresses[room] != address })

	r.interrupt(address)
	r.conclude(required("lost rooms without room_crashed", 0, count(lost, func(room string) bool { return hooks.meeting(room).crashes == 0 })))
	r.succeeds("the lost meetings start again", each(lost, func(room string) error {
		if err := b.createRoom(room); err != nil {
			return err
		}
		return b.join(room)
	}))

	r.restore()
	r.observe(purgeTimeout + 2*settleTime)
	r.conclude(
		required("meetings that are one room", len(rooms), count(rooms, b.isOneRoom)),
		required("meetings believed to be running", len(rooms), count(rooms, func(room string) bool { return hooks.meeting(room).running })),
		required("meetings whose participants are known", len(rooms), count(rooms, hooks.knowsParticipants(b))),
	)
}

// deleteDuringOutage cancels a meeting while its node is away. If it gets only 503,
// it retries when the node is back.
func deleteDuringOutage(r *trial) {
	b := newBackend(r, nil)
	if !r.succeeds("a meeting is scheduled", b.ensureRoom("standup")) {
		return
	}
	r.succeeds("it gets an invitation", b.invite("standup"))
	r.interrupt(b.addresses["standup"])
	var err error
	r.await(15*time.Second, func() bool { // long enough for the other nodes to notice the loss
		err = b.deleteOnce("standup")
		return !errors.Is(err, errTemporary)
	})
	r.restore()
	if errors.Is(err, errTemporary) {
		err = b.deleteRoom("standup")
	}
	r.succeeds("it is canceled", err)
	r.observe(15 * time.Second)
	r.conclude(required("canceled meetings that may still exist", 0, count([]string{"standup"}, func(room string) bool {
		lists, ok := b.listedPeers(room)
		return !ok || len(lists) > 0
	})))
}
