//go:build e2e

package fleet

import (
	"fmt"
	"strings"
	"testing"
)

// TestRegions checks results and no durations, so that it can run on a busy machine.
//
//fjord:soak many nodes on emulated links
func TestRegions(t *testing.T) {
	for _, mode := range []string{"spanning", "transparent"} {
		t.Run(mode, func(t *testing.T) { runScenario(t, "guide", "MODE="+mode, "LIMIT=180") })
	}
}

// guide has the layout of docs/cluster/regions.md: private IPv6 between the nodes, and media bound to a public address.
func guide() {
	applyWAN()
	for _, region := range []string{"fra", "iad", "syd"} {
		n := machine(region)
		n.env = append(n.env, "FJ_WEBRTC_TURN_LISTEN_IP="+n.ip)
	}
	all := startAll()
	fra, syd := all[0], all[2]
	var owners, repeated, read tally
	each(4, 4, func(i int) {
		id := object{"roomId": fmt.Sprint("standup", i)}
		r := syd.create(id)
		owners.add(r.owner.region)
		repeated.note(fra.retrying("POST", "/room", id))
		read.note(fra.retrying("GET", "/room/"+r.id, nil))
	})
	atMost("rooms outside the backend's region", owners.except("syd"), 0)
	atMost("ids that were not refused a second time", repeated.except(400), 0)
	atMost("rooms that another region cannot read", read.except(200), 0)

	r := syd.create(object{"region": "fra"})
	if r.owner != fra {
		abort("a room for fra is on %s", r.owner.name)
	}
	if mode == "spanning" {
		within(30, func() bool { return total(`fjord_trunks{state="up"}`) == 6 })
		atMost("peers outside their region", outsideRegion(meeting(r, microphone, all...), all), 0)
	}
	if rtt := fra.metric(`fjord_cluster_peer_rtt_seconds{peer="` + syd.full()); rtt < 0.24*number("DISTANCE", 1) {
		abort("the RTT to syd is reported as %v s", rtt)
	}
	if out, _ := fra.command("check", "--peers").CombinedOutput(); !strings.Contains(string(out), "network to "+syd.full()+": RTT ") {
		abort("fjord check shows no RTT: %s", out)
	}
	must(syd.command("cordon", syd.full()).Run())
	syd.create(object{})
	if !within(30, func() bool { return strings.Contains(shell("cat %s.log", syd.name), "reason=cordoned") }) {
		abort("the log does not say why a room has left its region")
	}
}

// retrying repeats a request while it gets 503, as the manual asks of backends.
func (n *node) retrying(method, path string, body any) (a response) {
	within(30, func() bool { a = n.call(method, path, body); return a.status != 503 })
	return a
}
