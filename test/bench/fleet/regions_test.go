//go:build e2e

package fleet

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/netem"
)

const sixNodes = "fra fra iad iad syd syd"

func outcome(err error) string {
	if err != nil {
		return err.Error()
	}
	return "ok"
}

// authenticate authenticates and leaves.
func authenticate(t *tally, at *node, token string) {
	start := time.Now()
	ws, err := openSocket(at, token, "")
	if t.add(outcome(err), time.Since(start)); err == nil {
		ws.CloseNow()
	}
}

// requests has a backend and users in Sydney.
func requests() {
	all := regions(sixNodes)
	fra, syd, n := all[0], all[len(all)-1], count("N", 50)
	near, far := syd.own(object{}), fra.own(object{})
	applyWAN()
	sleep(3)
	var created, owners, named, twice, tokens, reads tally
	paced(n, 3, func(int) { owners.add(roomOf(created.note(syd.call("POST", "/room", object{}))).owner.region) })
	logf("POST /room: %v; owners %v", &created, &owners)
	for _, r := range []room{near, far} {
		var get, add, in tally
		paced(10, 3, func(int) {
			get.note(syd.call("GET", "/room/"+r.id, nil))
			if a := add.note(syd.addPeer(r)); mode == "spanning" {
				authenticate(&in, syd, tokenOf(a))
			}
		})
		logf("room in %s: GET %v; add a peer %v; authenticate %v", r.owner.region, &get, &add, &in)
	}
	paced(n, 1, func(i int) {
		reads.note(syd.call("GET", "/room/"+far.id, nil))
		if id := (object{"roomId": fmt.Sprint("named", i)}); named.note(syd.call("POST", "/room", id)).status == 201 {
			sleep(2)
			twice.note(fra.call("POST", "/room", id))
		}
	})
	logf("POST /room with an id: %v; the same id 2 s later in fra: %v; GET of a room in fra meanwhile: %v", &named, &twice, &reads)
	logf("healthy members left out, by node: %v", metrics("fjord_cluster_peer_left_out"))
	paced(n, 1, func(i int) { authenticate(&tokens, syd, joinToken(fmt.Sprint("token", i), "ana")) })
	logf("a join token that creates its room: %v", &tokens)
	atMost("wrong or failed responses", created.except(201)+named.except(201)+twice.except(400)+reads.except(200), 0)
	atMost("rooms outside the region", owners.except("syd"), 0)
	report("the median of POST /room in ms", created.median(), 20)
	atMost("refused join tokens", tokens.except("ok"), 0)
	report("the median of a join that creates its room in ms", float64(tokens.median()), 600*number("DISTANCE", 1))
	logf("takeovers %v; warnings:\n%s", total("fjord_takeovers_total"), warnings())
}

// call is a meeting in three regions, through a restart and outages.
func call() {
	all := regions(sixNodes)
	r := all[0].own(withWebhook())
	applyWAN()
	sleep(2)
	peers := meeting(r, media{audio: 50, video: 48, size: count("SIZE", 0)}, all[0])
	for _, n := range all[1:] {
		c := join(n, r, microphone)
		peers = append(peers, c)
		ok := allReceiveAudio(20, peers...)
		logf("joins at %s: media on %s, first audio after %d ms, audio between all: %v after %d ms", n.name, c.node().name, c.first.Milliseconds(), ok, time.Since(c.began).Milliseconds())
	}
	first, last := peers[0], peers[len(peers)-1]
	published := func() float64 {
		return float64(first.packets[0].Load() + first.packets[1].Load() + peers[1].packets[0].Load())
	}
	crossed := func() float64 {
		return total(`fjord_trunk_packets_total{direction="received",node="`+first.node().full()) / 2 // regions
	}
	audio, video, local, p, x := last.watch(first, 0), last.watch(first, 1), last.watch(peers[len(peers)-2], 0), published(), crossed()
	sleep(number("SOAK", 40))
	logf("fra to syd: audio %v; video %v; within syd: %v", audio(), video(), local())
	logf("copies per packet and region %.3f; takeovers %v; %s", (crossed()-x)/(published()-p), total("fjord_takeovers_total"), history(peers))
	n := last.node()
	n.stop(syscall.SIGTERM)
	sleep(3)
	logf("%s stops: audio between all: %v; %s", n.name, allReceiveAudio(20, peers...), history(peers))
	n.start()
	settle()
	for _, outage := range numbers("OUTAGES", "1 2.5 5") {
		audio, local = last.watch(first, 0), last.watch(peers[len(peers)-2], 0)
		shape("fra", "syd", func(s *netem.Shape) { s.Loss = 100 })
		shape("syd", "fra", func(s *netem.Shape) { s.Loss = 100 })
		sleep(outage)
		applyWAN()
		sleep(8)
		allReceiveAudio(30, peers...)
		logf("fra-syd out for %v s: gap %d ms, within syd %d ms; takeovers %v; %s", outage, audio().gap.Milliseconds(), local().gap.Milliseconds(), total("fjord_takeovers_total"), history(peers))
		report("the gap in s", audio().gap.Seconds(), outage+1)
	}
	sleep(30)
	logf("30 s later: %s; webhooks %v; warnings:\n%s", history(peers[len(peers)-2:]), &hooks, warnings())
}

// catchup starts one more node in Sydney.
func catchup() {
	all := regions("fra iad syd")
	fill(count("ROOMS", 2000), count("PEERS", 4))
	applyWAN()
	sleep(2)
	n, start := machine("syd"), time.Now()
	n.start()
	var missing tally
	ok := within(number("WAIT", 200), func() bool {
		sleep(0.4)
		go func() { missing.note(all[0].call("GET", "/room/none", nil)) }()
		return n.ready()
	})
	logf("ready: %v after %.1f s, with %.1f MB; GET of an unknown room in fra meanwhile: %v; warnings:\n%s", ok, time.Since(start).Seconds(), n.metric("fjord_link_received_bytes_total")/1e6, &missing, warnings())
	report("the time until ready in s", time.Since(start).Seconds(), 8)
}

func numbers(name, missing string) (list []float64) {
	for word := range strings.FieldsSeq(env(name, missing)) {
		v, _ := strconv.ParseFloat(word, 64)
		list = append(list, v)
	}
	return list
}

// narrow sends four cameras through a bottleneck.
func narrow() {
	all := regions("fra syd")
	r := all[0].own(withWebhook())
	var rooms []room
	for range 4 {
		rooms = append(rooms, all[0].own(withWebhook()))
	}
	distance(number("DISTANCE", 1), number("LOSS", 0))
	var peers []*client
	for _, r := range rooms {
		peers = append(peers, join(all[0], r, camera), join(all[1], r, media{feedback: true}))
		allReceiveAudio(20, peers[len(peers)-2:]...)
	}
	sleep(5)
	link, need := pathOf("fra", "syd"), 4100.0 // kbit/s
	for _, share := range slices.Concat([]float64{0}, numbers("SHARES", "1.2 0.9 0.5 1.2"), []float64{0}) {
		shape("fra", "syd", func(s *netem.Shape) { s.Kbps = share * need })
		sleep(3)
		var writes tally
		audio, video, before, start := peers[1].watch(peers[0], 0), peers[1].watch(peers[0], 1), link.udp.Load(), time.Now()
		for range 12 {
			go func() { writes.note(all[0].addPeer(r)) }()
			sleep(1)
		}
		offered := float64(link.udp.Load()-before) * 8 / 1000 / time.Since(start).Seconds()
		logf("link of %v times the need (0: no limit): offered %.0f kbit/s; audio %v; video %v; add a peer %v; takeovers %v", share, offered, audio(), video(), &writes, total("fjord_takeovers_total"))
		report("lost or late audio in %", audio().unplayable, 2)
		atMost("failed writes", writes.except(201), 0)
		if share > 0 {
			atMost("offered / capacity", offered/(share*need), 1.1)
		}
	}
	logf("%s; webhooks %v; warnings:\n%s", history(peers), &hooks, warnings())
}

// busy has visits that concern only Frankfurt, and watches what they do to a user in Sydney.
func busy() {
	applyWAN() // before the nodes connect, or BBR would size its window for a LAN during the first 10 s
	all := regions("fra fra syd")
	fra, syd := all[0], all[2]
	var rooms []room
	probe := fra.own(object{})
	for len(rooms) < 60 {
		if r := fra.create(withWebhook()); r.owner == fra {
			rooms = append(rooms, r)
		}
	}
	sleep(2)
	for _, rate := range numbers("RATES", "6 30") {
		var visits, joins, reads tally
		before, start, done := pathOf("fra", "syd").tcp.Load(), time.Now(), make(chan struct{})
		go func() {
			paced(int(rate*25/2), rate/2, func(i int) { visits.add(visit(fra, rooms[i%len(rooms)])) })
			logf("%.0f kB/s to syd", float64(pathOf("fra", "syd").tcp.Load()-before)/1000/time.Since(start).Seconds())
			close(done)
		}()
		sleep(5)
		paced(20, 1, func(int) {
			authenticate(&joins, syd, tokenOf(fra.addPeer(probe)))
			reads.note(syd.call("GET", "/room/"+probe.id, nil))
		})
		<-done
		logf("%v visits/s in fra %v; a new token of fra used in syd: %v; GET in syd: %v", rate, &visits, &joins, &reads)
		atMost("failed joins", joins.except("ok"), 0)
	}
	logf("takeovers %v; warnings:\n%s", total("fjord_takeovers_total"), warnings())
}

// bound binds the media port to an address that only clients reach, as Fly.io requires.
func bound() {
	for _, region := range []string{"fra", "syd"} {
		n := machine(region)
		n.env = append(n.env, "FJ_WEBRTC_TURN_LISTEN_IP="+env("LISTEN", n.ip))
	}
	all := startAll()
	peers := meeting(all[0].own(object{}), sparseAudio, all...)
	logf("trunks up %v; %s; warnings:\n%s", metrics(`fjord_trunks{state="up"}`), history(peers), warnings())
	atMost("peers outside their region", outsideRegion(peers, all), 0)
}

// roster adds the peers of a large meeting to a room in Sydney, at its owner.
func roster() {
	all := regions("fra fra syd syd")
	syd := all[len(all)-1]
	r := syd.own(object{})
	applyWAN()
	sleep(2)
	for range count("STEPS", 4) {
		var added tally
		before := syd.metric("fjord_link_sent_bytes_total")
		paced(50, 5, func(int) { added.note(syd.addPeer(r)) })
		sent := syd.metric("fjord_link_sent_bytes_total") - before
		get := all[0].call("GET", "/room/"+r.id, nil)
		logf("50 more peers: %v; the owner sent %.1f kB for each; GET in fra: %d after %d ms", &added, sent/50e3, get.status, get.took.Milliseconds())
		report("the median in ms", added.median(), 20)
		report("kB for each peer", sent/50e3, 4)
	}
	logf("takeovers %v; warnings:\n%s", total("fjord_takeovers_total"), warnings())
}

// outsideRegion counts the peers whose media node is not in the region of the node that they connected to.
func outsideRegion(peers []*client, connectedTo []*node) (n int) {
	for i, c := range peers {
		if c.node().region != connectedTo[i].region {
			n++
		}
	}
	return n
}
