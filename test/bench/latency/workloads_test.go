//go:build bench && linux

package latency

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/signalclient"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

func small(t *trial) {
	r := t.room(4, publishers(0))
	t.put(delay, "4 in a room: request and response, ms", r.roundTrips(20, 0.5).median())

	tokens := r.packets("token")
	sent := repeat(50, 0.6, func(int) { r.send(0, "token", 60) })
	t.put(delay, "4: 50 tokens a second, p95 ms", tokens.await(3*sent, 3*time.Second).p95())

	changes := r.changes("state")
	sent = repeat(10, 0.5, func(int) { r.set(0, "state") })
	d := changes.await(3*sent, 3*time.Second)
	t.put(delay, "4: an attribute, ms", d.median())
	t.put(arrived, "4: an attribute, % that arrive", d.percentArrived())
}

// cursors has each of n clients send lossy packets. It measures after 1.5 s, when burst allowances are used up.
func cursors(t *trial, n int, hz, seconds float64) {
	r := t.room(n, publishers(0))
	defer r.leave()
	move := func(topic string, seconds float64) int {
		return repeat(hz*float64(n), seconds, func(i int) { t.check(signalclient.SendTopic(r.clients[i%n].Lossy, topic, []byte(stamp(60)))) })
	}
	move("", 1.5)
	ages, load := r.packets("cursor"), t.meter()
	sent := move("cursor", seconds)
	cpu := load()
	d, row := ages.await((n-1)*sent, 500*time.Millisecond), fmt.Sprintf("%d cursors at %.0f Hz: ", n, hz)
	t.put(delay, row+"median ms", d.median())
	t.put(delay, row+"p95 ms", d.p95())
	t.put(smallCPU, row+"% of a core", cpu)
}

func moreCursors(t *trial) {
	cursors(t, 4, 60, 1.5)
	cursors(t, 10, 60, 2.5)
	cursors(t, 20, 30, 2.5)
}

// meeting has 30 microphones, which are all muted within 3 s. Then one client changes its state once per video frame.
func meeting(t *trial) {
	const n = 30
	r := t.room(n, publishers(n))
	mute, ages := r.mutes()
	load := t.meter()
	sent := repeat(10, 3, func(i int) { mute(i, true) })
	d := ages.await((n-1)*sent, 4*time.Second)
	t.put(delay, "30 mute within 3 s: median ms", d.median())
	t.put(delay, "30 mute within 3 s: p95 ms", d.p95())
	t.put(smallCPU, "30 mute within 3 s: % of a core", load())
	t.put(arrived, "30 mute within 3 s: % that arrive", d.percentArrived())

	mute, ages = r.mutes()
	sent = repeat(30, 1, func(i int) { mute(1, i%2 == 1) })
	t.put(arrived, "30: one toggles its mute at 30 Hz, % that arrive", ages.await((n-1)*sent, 2*time.Second).percentArrived())

	ages = r.changes("state")
	sent = repeat(30, 1, func(int) { r.set(2, "state") })
	t.put(arrived, "30: one sets an attribute at 30 Hz, % that arrive", ages.await((n-1)*sent, 2*time.Second).percentArrived())
}

// permissions has a client change who may subscribe to it once per video frame, and then mute.
func permissions(t *trial) {
	r := t.room(4, publishers(1))
	mute, ages := r.mutes()
	repeat(60, 5, func(i int) { t.check(r.clients[0].AllowOnly(identity(1 + i%3))) })
	mute(0, true)
	t.put(delay, "a mute after 5 s of subscription permissions at 60 Hz, ms", slices.Max(ages.await(3, 5*time.Second)))
}

const audienceSize = 150

// fillAudience must be the first use of its servers, whose growth it divides among the clients.
func fillAudience(t *trial) *room {
	cpu, idle := t.cpu(), t.memory()
	r := t.room(audienceSize, publishers(0))
	t.put(untargeted, "150 in a room: CPU ms for a join", (t.cpu()-cpu)/audienceSize)
	newcomer(t, r) // before the pause, in which a room would send the updates that it still holds
	time.Sleep(3 * time.Second)
	t.put(clientMemory, "150: memory for each client, kB", (t.memory()-idle)/float64(len(r.clients)))
	return r
}

func audience(t *trial) {
	r := fillAudience(t)
	chat(t, r)

	// With the newcomer, each sender has audienceSize receivers.
	hands, load := r.changes("hand"), t.meter()
	sent := audienceSize * repeat(2, 3, func(i int) { r.set(20+i, "hand") })
	d := hands.await(sent, 4*time.Second)
	t.put(delay, "150: two raised hands a second, median ms", d.median())
	t.put(delay, "150: two raised hands a second, p95 ms", d.p95())
	t.put(smallCPU, "150: two raised hands a second, % of a core", load())
	t.put(arrived, "150: two raised hands a second, % that arrive", d.percentArrived())

	tokens, cpu := r.packets("token"), t.cpu()
	sent = audienceSize * repeat(40, 4, func(int) { r.send(0, "token", 60) })
	d = tokens.await(sent, 15*time.Second)
	t.put(delay, "150: a bot's 40 tokens a second for 4 s, p95 ms", d.p95())
	t.put(smallCPU, "150: CPU µs for each token and receiver", 1000*(t.cpu()-cpu)/float64(sent))
	t.put(arrived, "150: a bot's tokens, % that arrive", d.percentArrived())
}

// newcomer joins the audience, and sends a message as soon as it can.
func newcomer(t *trial, r *room) {
	var unknown atomic.Int64
	ages := &collector{}
	r.onPacket("hello", func(_ *signalclient.Client, sender *lkpb.ParticipantInfo, payload string) {
		if sender == nil {
			unknown.Add(1)
		}
		ages.add(age(payload))
	})
	r.clients = append(r.clients, r.join(audienceSize, publishers(0)))
	if t.Failed() {
		t.FailNow()
	}
	r.send(audienceSize, "hello", 0)
	t.put(arrived, "150: a newcomer's message, % that arrive", ages.await(audienceSize, 3*time.Second).percentArrived())
	t.put(overtaking, "150: a newcomer's message precedes its join, %", percent(int(unknown.Load()), audienceSize))
}

// chat has one client after another set an attribute, and send a message 100 ms later.
func chat(t *trial, r *room) {
	var stale atomic.Int64
	ages := &collector{}
	r.onPacket("chat", func(_ *signalclient.Client, sender *lkpb.ParticipantInfo, payload string) {
		if sender.GetAttributes()["mood"] == "" {
			stale.Add(1)
		}
		ages.add(age(payload))
	})
	sent := audienceSize * repeat(5, 1.6, func(i int) {
		r.set(i, "mood")
		time.Sleep(100 * time.Millisecond)
		r.send(i, "chat", 100)
	})
	t.put(delay, "150: five chat messages a second, p95 ms", ages.await(sent, 3*time.Second).p95())
	t.put(overtaking, "150: a message overtakes an attribute of 100 ms before, %", percent(int(stale.Load()), sent))
}

// file sends 5 MB in the chunks of livekit-client. Halfway, its sender makes a request.
func file(t *trial, receivers int) {
	const megabytes, chunks, chunkSize = 5, 334, 15_000
	r := t.room(receivers+1, publishers(0))
	defer r.leave()
	request := make(chan delays, 1)
	ages, began, cpu := r.packets("file"), now(), t.cpu()
	for i := range chunks {
		if !t.Failed() && !within(20*time.Second, func() bool { return r.clients[0].Reliable.BufferedAmount() < 128<<10 }) {
			t.Error("the server has taken no data for 20 s")
		}
		r.send(0, "file", chunkSize)
		if i == chunks/2 {
			go func() { request <- r.roundTrips(1, 1) }()
		}
	}
	slowest := slices.Max(ages.await(chunks*receivers, 30*time.Second)) // infinite if a chunk is missing
	row := fmt.Sprintf("5 MB to %d: ", receivers)
	t.put(delay, row+"ms", max(slowest, now()-began))
	t.put(untargeted, row+"CPU ms for each MB and receiver", (t.cpu()-cpu)/megabytes/float64(receivers))
	t.put(delay, row+"the sender's request meanwhile, ms", (<-request).median())
}
