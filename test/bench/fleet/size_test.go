//go:build e2e

package fleet

import (
	"fmt"
	"os"
	"slices"
	"syscall"
	"time"
)

// cost is summed over nodes. Bytes are those of IP packets to other nodes.
type cost struct{ seconds, cpu, bytes, datagrams, messages, messageSeconds float64 }

func measure(on []*node, work func()) (c cost) {
	messages := func(sign float64) {
		for _, n := range on {
			c.messages += sign * n.metric("fjord_link_sent_messages_total")
			c.messageSeconds += sign * time.Since(began).Seconds() / float64(len(on))
		}
	}
	counters := func(sign float64) {
		for _, n := range on {
			text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/net/snmp6", n.cmd.Process.Pid))
			c.cpu += sign * n.cpu()
			c.bytes += sign * sumLines(text, "Ip6OutOctets")
			c.datagrams += sign * sumLines(text, "Udp6OutDatagrams")
		}
		c.seconds += sign * time.Since(began).Seconds()
	}
	messages(-1)
	counters(-1)
	work()
	counters(1)
	messages(1)
	return c
}

func (c cost) above(idle cost) cost {
	f := c.seconds / idle.seconds
	return cost{c.seconds, c.cpu - f*idle.cpu, c.bytes - f*idle.bytes, c.datagrams - f*idle.datagrams, c.messages - c.messageSeconds/idle.messageSeconds*idle.messages, c.seconds}
}

func (c cost) per(n float64) string {
	return fmt.Sprintf("%.2f ms CPU, %.1f kB, %.1f messages, %.0f datagrams (took %.1f s)", 1000*c.cpu/n, c.bytes/n/1000, c.messages*c.seconds/c.messageSeconds/n, c.datagrams/n, c.seconds)
}

func idle(label string) cost {
	all := running()
	c, n := measure(all, func() { sleep(number("IDLE", 5)) }), float64(len(all))
	logf("idle, %s, per node and second: %s; RSS %.0f MB", label, c.per(n*c.seconds), total("process_resident_memory_bytes")/n/1e6)
	return c
}

func idleFleet() {
	all := lan(count("NODES", 30))
	sleep(10)
	c := idle("no rooms")
	report("the CPU of an idle node in % of a core", 100*c.cpu/c.seconds/float64(len(all)), 2)
}

// visit is two peers with two tracks each, who are added, receive each other's audio and leave.
func visit(at *node, r room) bool {
	a, b := join(at, r, media{audio: 10, video: 20}), join(at, r, media{audio: 10, video: 20})
	defer a.leave()
	defer b.leave()
	return allReceiveAudio(15, a, b)
}

func size() {
	all := lan(count("NODES", 10))
	logf("%d nodes, %s; starting took %.1f s of CPU per node", len(all), mode, all[0].cpu())
	quiet, rooms, options := idle("no rooms"), make([]room, 100), withWebhook()
	logf("a room, all nodes together: %s", measure(all, func() {
		each(100, 1, func(i int) { rooms[i] = all[i%len(all)].create(options) })
	}).above(quiet).per(100))
	logf("a room with a chosen id: %s", measure(all, func() {
		each(40, 1, func(i int) {
			all[i%len(all)].create(object{"roomId": fmt.Sprint("r", i), "webhookUrl": options["webhookUrl"]})
		})
	}).above(quiet).per(40))

	bystander := all[len(all)-1:]
	rooms = slices.DeleteFunc(rooms, func(r room) bool { return r.owner == bystander[0] })
	var aside cost
	visits := measure(all, func() {
		aside = measure(bystander, func() {
			each(40, 10, func(i int) { visit(rooms[i%len(rooms)].owner, rooms[i%len(rooms)]) })
			sleep(1)
		})
	}).above(quiet)
	logf("a visit: %s", visits.per(80))
	report("kB for each visit and other node", visits.bytes/80e3/float64(len(all)-1), 5)
	logf("  CPU of a node that has no part in it: %.2f ms", (aside.cpu-aside.seconds*quiet.cpu/quiet.seconds/float64(len(all)))*1000/80)

	many := count("ROOMS", 10000)
	logf("a room in a burst of %d: %s", many, measure(all, func() { fill(many, count("PEERS", 0)) }).above(quiet).per(float64(many)))
	sleep(2)
	quiet = idle(fmt.Sprint(many, " rooms"))
	var list response
	listing := measure(all, func() { list = all[0].call("GET", "/room", nil) }).above(quiet)
	logf("GET /room: %d, %d rooms: %s", list.status, len(data[[]struct{}](list)), listing.per(1))
	quiet.seconds *= float64(len(all)) / float64(len(all)-1)
	restart := measure(all[1:], func() {
		all[0].stop(syscall.SIGTERM)
		all[0].start()
		within(90, func() bool { return all[0].ready() && all[0].metric("fjord_cluster_members") == float64(len(all)) })
		sleep(2)
	}).above(quiet)
	logf("a restart, the other nodes together: %.2f s CPU, %.1f MB (took %.1f s)", restart.cpu, restart.bytes/1e6, restart.seconds)
	logf("takeovers %v; warnings:\n%s", total("fjord_takeovers_total"), warnings())
}

// pair cuts the path between two nodes of many for 6 s.
func pair() {
	all := lan(count("NODES", 10))
	fill(count("ROOMS", 3000), 0)
	quiet := idle("before")
	logf("all nodes together: %s", measure(all, func() {
		rules := "ip -6 rule %s from %s to %s blackhole; ip -6 rule %[1]s from %[3]s to %[2]s blackhole"
		shell(rules, "add", all[0].private, all[1].private)
		sleep(6)
		shell(rules, "del", all[0].private, all[1].private)
		sleep(8)
	}).above(quiet).per(1))
	logf("takeovers %v; warnings:\n%s", total("fjord_takeovers_total"), warnings())
}
