//go:build bench && linux

package latency

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/signalclient"
	"github.com/fjord-media/fjord/internal/testkit/wait"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

type (
	// packetHandler gets the sender as the receiver knows it, which is nil before its join has arrived.
	packetHandler func(receiver *signalclient.Client, sender *lkpb.ParticipantInfo, payload string)
	changeHandler func(before, after *lkpb.ParticipantInfo)
)

// room has LiveKit clients, which subscribe to no track unless a workload asks for it.
type room struct {
	t        *trial
	name     string
	clients  []*signalclient.Client
	topics   sync.Map // packetHandler by topic
	onUpdate atomic.Pointer[changeHandler]
}

func newName() string { return rand.Text()[:10] }

func identity(i int) string { return fmt.Sprint("p", i) }

// publishers gives the first n clients a microphone.
func publishers(n int) func(int, *signalclient.Participant) {
	return func(i int, p *signalclient.Participant) { p.Publishes = i < n }
}

// room joins n clients, and returns when all of them know all microphones. The first join creates the room.
func (t *trial) room(n int, configure func(int, *signalclient.Participant)) *room {
	r := &room{t: t, name: newName(), clients: make([]*signalclient.Client, n)}
	t.Cleanup(r.leave)
	r.clients[0] = r.join(0, configure)
	each(n-1, func(i int) { r.clients[i+1] = r.join(i+1, configure) })
	if t.Failed() {
		t.FailNow()
	}
	for _, c := range r.clients {
		wait.For(t, c.Name+" knows all microphones", func() bool {
			return signalclient.Read(c, func(v *signalclient.View) bool {
				return !slices.ContainsFunc(r.clients, func(o *signalclient.Client) bool { return o != c && o.Publishes && v.Microphone(o.Name) == nil })
			})
		})
	}
	time.Sleep(300 * time.Millisecond) // keeps the work of the joins out of the next figure
	return r
}

// join returns nil if it fails the trial.
func (r *room) join(i int, configure func(int, *signalclient.Participant)) *signalclient.Client {
	if r.t.Failed() {
		return nil
	}
	name := identity(i)
	p := signalclient.Participant{Room: r.name, Name: name}
	p.Observer.Packet = func(c *signalclient.Client, v *signalclient.View, packet *lkpb.DataPacket) {
		if handle, ok := r.topics.Load(packet.GetUser().GetTopic()); ok {
			handle.(packetHandler)(c, v.Participants[packet.GetParticipantIdentity()], string(packet.GetUser().GetPayload()))
		}
	}
	p.Observer.Update = func(before, after *lkpb.ParticipantInfo) {
		if handle := r.onUpdate.Load(); handle != nil && after.GetIdentity() != name {
			(*handle)(before, after)
		}
	}
	configure(i, &p)
	ctx, cancel := context.WithTimeout(r.t.Context(), wait.Timeout)
	defer cancel()
	c, err := r.t.node(i).Join(ctx, p)
	r.t.check(err)
	return c
}

func (r *room) leave() {
	each(len(r.clients), func(i int) {
		if r.clients[i] != nil {
			r.clients[i].Leave()
		}
	})
	r.clients = nil
}

func (r *room) onPacket(topic string, handle packetHandler) { r.topics.Store(topic, handle) }

// onChange replaces the handler for the updates that each client receives about the others.
func (r *room) onChange(handle changeHandler) { r.onUpdate.Store(&handle) }

// send sends a reliable packet with a stamp.
func (r *room) send(from int, topic string, size int, to ...string) {
	r.t.check(signalclient.SendTopic(r.clients[from].Reliable, topic, []byte(stamp(size)), to...))
}

// set sets an attribute to a stamp.
func (r *room) set(client int, attribute string) {
	r.t.check(r.clients[client].SetAttribute(attribute, stamp(0)))
}

func (r *room) microphone(client int) string {
	return signalclient.Read(r.clients[client], func(v *signalclient.View) string { return v.Track })
}

// packets collects the age of a topic's packets at each receiver.
func (r *room) packets(topic string) *collector {
	ages := &collector{}
	r.onPacket(topic, func(_ *signalclient.Client, _ *lkpb.ParticipantInfo, payload string) { ages.add(age(payload)) })
	return ages
}

// changes collects the age of an attribute's new values at each receiver.
func (r *room) changes(attribute string) *collector {
	ages := &collector{}
	r.onChange(func(before, after *lkpb.ParticipantInfo) {
		if value := after.GetAttributes()[attribute]; value != before.GetAttributes()[attribute] {
			ages.add(age(value))
		}
	})
	return ages
}

// mutes returns a function that mutes or unmutes a client, and collects the time from that
// client's latest call until each receiver sees a change.
func (r *room) mutes() (mute func(client int, muted bool), ages *collector) {
	ages = &collector{}
	var called sync.Map
	isMuted := func(p *lkpb.ParticipantInfo) bool {
		return slices.ContainsFunc(p.GetTracks(), (*lkpb.TrackInfo).GetMuted)
	}
	r.onChange(func(before, after *lkpb.ParticipantInfo) {
		if at, ok := called.Load(after.GetIdentity()); ok && isMuted(before) != isMuted(after) {
			ages.add(now() - at.(float64))
		}
	})
	return func(client int, muted bool) {
		called.Store(identity(client), now())
		r.t.check(r.clients[client].Mute(muted))
	}, ages
}

// roundTrips has the first client send requests to the second, which responds at once.
func (r *room) roundTrips(hz, seconds float64) delays {
	ages := r.packets("response")
	r.onPacket("request", func(c *signalclient.Client, _ *lkpb.ParticipantInfo, payload string) {
		r.t.check(signalclient.SendTopic(c.Reliable, "response", []byte(payload), identity(0)))
	})
	return ages.await(repeat(hz, seconds, func(int) { r.send(0, "request", 100, identity(1)) }), 20*time.Second)
}
