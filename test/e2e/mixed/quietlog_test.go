//go:build e2e

package mixed

import (
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// A BEAM node that disconnects us at each of its look-ups, as libcluster does with a node
// that is out of DNS while it drains, and one whose services have stopped do not fill the
// log: some lines say it, in words.
func TestQuietLog(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	f := w.fjord("f1@localhost")
	b := testkit.StartBEAM(t, testkit.BEAMOptions{OTP: doubleOTP(t), Name: "b1@localhost", Env: w.EPMDEnv()})
	module := func(usage string) {
		b.Load(t, "-module('Elixir.Fishjam.RoomService'). -export([get_resource_usage/0, list_rooms/0]). list_rooms() -> []. get_resource_usage() -> "+usage+".")
	}
	module("#{node => node(), forwarded_tracks_number => 5, rooms_number => 1}")
	b.Expect(t, "net_kernel:connect_node(f1@localhost).", "true")
	testkit.Within(t, 8*time.Second, "it is a member", func() bool { return peerOf(f, "b1@localhost").Kind == "fishjam-0.6" })
	answers(t, f) // it has been asked for its usage
	module("gen_server:call(room_service_that_has_stopped, [usage, rooms])")
	for range 13 { // longer than a member is left out
		answers(t, f)
		time.Sleep(time.Second)
	}
	if lines := f.Matches(leftOut); len(lines) != 1 || !strings.Contains(lines[0], "it is starting or stopping") {
		t.Errorf("a node whose services have stopped: %q", lines)
	}

	before := strings.Count(f.Log(), "\n")
	b.Expect(t, `[begin net_kernel:connect_node(f1@localhost), timer:sleep(200), erlang:disconnect_node(f1@localhost), timer:sleep(200) end || _ <- lists:seq(1, 20)], ok.`, "ok")
	f.WaitLog(t, time.Second, `links with :b1@localhost keep ending soon after they came up: closed_by_peer`)
	if lines := strings.Count(f.Log(), "\n") - before; lines > 15 {
		t.Errorf("%d lines about twenty links:\n%s", lines, f.Log())
	}
}

func TestShorterTickTimeIsNamed(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	f := w.fjord("f1@localhost")
	b := testkit.StartBEAM(t, testkit.BEAMOptions{OTP: doubleOTP(t), Name: "b1@localhost", Env: append(w.EPMDEnv(), "ERL_FLAGS=-kernel net_ticktime 3")})

	b.Expect(t, "net_kernel:hidden_connect_node(f1@localhost).", "true")
	f.WaitLog(t, 10*time.Second, `disconnected from :b1@localhost: closed_by_peer.*net_ticktime may be shorter.*FJ_DIST_NET_TICKTIME`)
}
