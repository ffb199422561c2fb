//go:build e2e

package mixed

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/elixir"
)

// dialable starts a node whose FJ_HOST is its real address.
func (w *world) dialable(t *testing.T, name string, more ...string) *testkit.Fjord {
	t.Helper()
	ports := testkit.FreePorts(t, 2)
	own := []string{"FJ_PORT", fmt.Sprint(ports[0]), "FJ_METRICS_PORT", fmt.Sprint(ports[1]), "FJ_HOST", fmt.Sprintf("127.0.0.1:%d", ports[0])}
	return w.Node(t, name, append(own, more...)...).WaitUp(t)
}

// busyAndIdle starts two nodes. The first has a room, so the next room is placed on the second.
func (w *world) busyAndIdle(t *testing.T, first, second string, more ...string) (busy, idle *testkit.Fjord) {
	t.Helper()
	busy = w.dialable(t, first, more...)
	busy.MustPostRoom(t, "")
	idle = w.dialable(t, second, append([]string{"FJ_DIST_NODES", first}, more...)...)
	members(t, 3*time.Second, 2, busy, idle)
	return busy, idle
}

// connectAs connects a peer to the URL that add_peer returned, which must be the owner's.
func connectAs(t *testing.T, owner *testkit.Fjord, url, token string) {
	t.Helper()
	if want := strings.TrimPrefix(owner.API, "http://") + "/socket/peer/websocket"; url != want {
		t.Fatalf("the peer's URL is %s, want %s", url, want)
	}
	if err := enter(t, owner, token); err != nil {
		t.Fatalf("the token is refused: %v", err)
	}
}

// The example runs against default settings: REST would not find the room on the called node, and
// the two nodes sign tokens with different keys.
func TestElixirExample(t *testing.T) {
	t.Parallel()
	testkit.NeedTools(t, "elixir")
	path := filepath.Join(testkit.Root(t), "examples", "elixir", "rooms.exs")
	source, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(string(source), "\n"); n >= 40 {
		t.Errorf("the example has %d lines", n)
	}
	w := newWorld(t)
	_, owner := w.busyAndIdle(t, "f1@localhost", "f2@localhost")
	app := testkit.Start(t, testkit.Command{
		Name: "elixir", Path: "elixir", Env: w.EPMDEnv(),
		Args: []string{"--sname", "app@localhost", "--cookie", "fishjam_cookie", "--erl", "-start_epmd false", path, "f1@localhost"},
	})
	app.WaitLog(t, 15*time.Second, "press Enter")
	printed := func(label string) []string {
		return strings.Fields(strings.ReplaceAll(strings.Join(app.Matches(`(?m)^`+label+`: \S+`), " "), label+":", ""))
	}
	connectAs(t, owner, printed("url")[0], printed("token")[0])
	app.Type(t, "")
	if code := app.WaitExit(t, 15*time.Second); code != 0 || !strings.Contains(app.Log(), "The peer is connected.") {
		t.Fatalf("exit status %d:\n%s", code, app.Log())
	}
	want := []string{"room_created", "peer_added", "peer_connected", "peer_disconnected", "peer_deleted", "room_deleted"}
	if got := printed("notification"); !slices.Equal(got, want) {
		t.Errorf("notifications %q, want %q", got, want)
	}
}

// application is a hidden Erlang node, which has no part in pg or global.
type application struct{ *testkit.BEAM }

const applicationModule = `-module(app).
-export([call/3, listen/2, heard/2, loop/1]).
call(Node, F, Args) -> erpc:call(Node, 'Elixir.Fjord', F, Args, 60000).
listen(Node, Name) ->
  Pid = spawn(app, loop, [[]]), register(Name, Pid),
  {ok, Sub} = call(Node, subscribe, [Pid]),
  Pid ! {monitor, Sub, self()}, receive monitoring -> Sub end.
heard(Name, Room) ->
  Name ! {heard, self()},
  receive {all, All} -> [case M of {fjord, Type, _} -> Type; {'DOWN', _, _, _, Why} -> {down, Why} end
    || M <- All, case M of {fjord, _, #{room_id := Id}} -> Id =:= Room; _ -> true end] end.
loop(All) ->
  receive
    {monitor, Sub, From} -> monitor(process, Sub), net_adm:ping(node(Sub)), From ! monitoring, loop(All);
    {heard, From} -> From ! {all, lists:reverse(All)}, loop(All);
    M -> loop([M | All])
  end.
`

func (w *world) application(t *testing.T) application {
	t.Helper()
	b := testkit.StartBEAM(t, testkit.BEAMOptions{OTP: doubleOTP(t), Name: "app@localhost", Args: []string{"-hidden"}, Env: w.EPMDEnv()})
	b.Load(t, applicationModule)
	return application{b}
}

// texts evaluates an expression whose value is a list of binaries without commas.
func (a application) texts(t *testing.T, expr string) []string {
	t.Helper()
	value := a.Eval(t, expr)
	if !strings.HasPrefix(value, `[<<"`) {
		t.Fatalf("%s\n= %s", expr, value)
	}
	return strings.Split(strings.NewReplacer(`[`, "", `]`, "", `<<"`, "", `">>`, "").Replace(value), ",")
}

// hears waits until a subscriber has received exactly these notifications of a room. It ignores one
// peer_metadata_updated, with which only spanning rooms report a peer's first metadata.
func (a application) hears(t *testing.T, subscriber, room, want string) {
	t.Helper()
	var got string
	defer func() {
		if got != want {
			t.Logf("%s has received %s", subscriber, got)
		}
	}()
	testkit.Within(t, 5*time.Second, subscriber+" receives "+want, func() bool {
		got = a.Eval(t, fmt.Sprintf(`app:heard(%s, <<"%s">>) -- [peer_metadata_updated].`, subscriber, room))
		return got == want
	})
}

func TestErlangAPI(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	app := w.application(t)
	for mode, env := range map[string][]string{
		"local":       nil,
		"transparent": {"FJ_ROOM_ROUTING", "transparent"},
		"spanning":    {"FJ_ROOM_ROUTING", "spanning", "FJ_SECRET_KEY_BASE", sharedKey},
		"routed":      {"FJ_FEATURE_FLAG_REQUEST_ROUTING_ENABLED", "true"},
	} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			_, owner := w.busyAndIdle(t, mode+"1@localhost", mode+"2@localhost", env...)
			app.lifeOfRoom(t, mode+"1@localhost", mode, owner)
		})
	}
	t.Run("single", func(t *testing.T) {
		t.Parallel()
		f := w.dialable(t, "single@localhost")
		app.lifeOfRoom(t, "single@localhost", "single", f)
		app.refusals(t, "single@localhost")
		app.endsOfSubscriptions(t, "single@localhost", f)
	})
}

// lifeOfRoom calls every function on one node, for a room that is placed on owner.
func (a application) lifeOfRoom(t *testing.T, node, subscriber string, owner *testkit.Fjord) {
	call := func(function, args string) string { return fmt.Sprintf("app:call(%s, %s, [%s])", node, function, args) }
	a.Expect(t, fmt.Sprintf("node(app:listen(%s, %s)).", node, subscriber), node)
	// One expression, so that add_peer may run before the room's notification has arrived.
	got := a.texts(t, `{ok, #{id := Id, peers := [], config := #{max_peers := 1, video_codec := vp8, webhook_url := nil}} = Room} = `+
		call("create_room", `[{room_id, <<"hall">>}, {max_peers, 1}, {<<"videoCodec">>, <<"vp8">>}]`)+`,
		{ok, #{id := Peer, room_id := Id, status := disconnected, token := Token, peer_websocket_url := URL}} = `+
		call("add_peer", `Room, #{<<"metadata">> => #{name => <<"Ann">>}, permissions => [{publish_video, false}]}`)+`, [Id, Peer, URL, Token].`)
	id, peer := `<<"`+got[0]+`">>`, `<<"`+got[1]+`">>`
	a.Expect(t, `{ok, #{peers := [#{id := `+peer+`, metadata := M, permissions := #{publish_video := V, publish_audio := A}}]}} = `+
		call("get_room", id)+`, {M, V, A}.`, `{#{<<"name">> => <<"Ann">>},false,true}`)
	a.Expect(t, call("add_peer", id+", []")+".", "{error,room_full}")
	if subscriber != "routed" { // there the server chooses all ids
		a.Expect(t, call("create_room", "#{room_id => "+id+"}")+".", "{error,room_already_exists}")
	}
	connectAs(t, owner, got[2], got[3])
	a.hears(t, subscriber, got[0], "[room_created,peer_added,peer_connected]")
	a.Expect(t, "element(1, "+call("delete_peer", id+", "+peer)+").", "ok")
	a.Expect(t, call("delete_peer", id+", "+peer)+".", "{error,peer_not_found}")
	a.Expect(t, call("delete_room", id)+".", "{ok,#{id => "+id+"}}")
	const all = "[room_created,peer_added,peer_connected,peer_disconnected,peer_deleted,room_deleted"
	a.hears(t, subscriber, got[0], all+"]")
	for function, args := range map[string]string{"get_room": id, "delete_room": id, "add_peer": id + ", #{}", "delete_peer": id + ", " + peer} {
		a.Expect(t, call(function, args)+".", "{error,room_not_found}")
	}
	a.Expect(t, "element(1, "+call("unsubscribe", "whereis("+subscriber+")")+").", "ok")
	a.hears(t, subscriber, got[0], all+",{down,normal}]")
}

func (a application) refusals(t *testing.T, node string) {
	for call, want := range map[string]string{
		`create_room, [#{max_peer => 1}]`:                            `{unknown_key,max_peer}`,
		`create_room, [#{<<"max_peers">> => <<"1">>}]`:               `{invalid,max_peers,<<"must be an integer of at most 64 bits">>}`,
		`create_room, [[{peerless_purge_timeout, 0}]]`:               `{invalid,peerless_purge_timeout,<<"must be a positive integer">>}`,
		`create_room, [nil]`:                                         `{invalid,options,<<"must be a map or a keyword list">>}`,
		`add_peer, [<<"r">>, [{permissions, [{publish, false}]}]]`:   `{unknown_key,publish}`,
		`add_peer, [<<"r">>, #{permissions => #{subscribe => "x"}}]`: `{invalid,subscribe,<<"must be true or false">>}`,
		`get_room, [5]`:         `room_not_found`,
		`get_room, [5.0]`:       `{invalid,room_id,<<"must be a string of at most 4096 bytes">>}`,
		`subscribe, [name]`:     `{invalid,pid,<<"must be the pid of the receiving process">>}`,
		`unsubscribe, [self()]`: `not_subscribed`,
	} {
		a.Expect(t, "app:call("+node+", "+call+").", "{error,"+want+"}")
	}
}

func (a application) endsOfSubscriptions(t *testing.T, node string, f *testkit.Fjord) {
	a.Expect(t, `Sub = app:listen(`+node+`, doomed), {ok, Sub} = app:call(`+node+`, subscribe, [whereis(doomed)]),
		Ref = monitor(process, Sub), exit(whereis(doomed), kill), receive {'DOWN', Ref, _, _, _} -> ended end.`, "ended")

	a.Expect(t, `app:listen(`+node+`, cut), disconnect_node(`+node+`).`, "true")
	a.hears(t, "cut", "last", "[{down,noconnection}]")

	testkit.Within(t, 5*time.Second, "the application reconnects", func() bool { return a.Eval(t, "net_adm:ping("+node+").") == "pong" })
	a.Expect(t, `is_pid(app:listen(`+node+`, last)).`, "true")
	f.MustPostRoom(t, `{"roomId":"last"}`)
	a.hears(t, "last", "last", "[room_created]")
	f.Stop(t)
	a.hears(t, "last", "last", "[room_created,{down,shutdown}]") // the room is stored
	a.hears(t, "cut", "last", "[{down,noconnection}]")
}

// During a migration, a room may be on a Fishjam node.
func TestErlangAPIReachesFishjam(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	f := w.fjord("f1@localhost")
	f.MustPostRoom(t, "")
	d := w.double("d1@localhost", elixir.Fishjam, "f1@localhost")
	members(t, 3*time.Second, 2, f)
	d.Expect(t, `Call = fun(F, Args) -> erpc:call(f1@localhost, 'Elixir.Fjord', F, Args) end,
		{ok, #{address := <<"d1:1">>} = Room} = Call(create_room, []),
		{ok, #{token := <<"double:", _/binary>>, peer_websocket_url := URL} = Peer} = Call(add_peer, [Room]),
		{error, {invalid, room_id, _}} = Call(delete_room, [Peer]),
		{ok, #{peers := [_], node := d1@localhost}} = Call(get_room, [Room]),
		Refused = Call(add_peer, [Room, #{permissions => #{subscribe => false}}]),
		{ok, _} = Call(delete_peer, [Room, Peer]), {ok, _} = Call(delete_room, [Room]),
		{URL, Refused, Call(get_room, [Room])}.`,
		`{<<"d1:1/socket/peer/websocket">>,{error,permissions_not_supported},{error,room_not_found}}`)
	d.Clean(t)
}

// A Fishjam node cannot resend what it broadcast while it was disconnected.
func TestSubscriptionEndsAtAGap(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	f := w.fjord("f1@localhost")
	d := w.double("d1@localhost", elixir.Fishjam, "f1@localhost")
	members(t, 3*time.Second, 2, f)
	a := w.application(t)
	a.Expect(t, `is_pid(app:listen(f1@localhost, ears)).`, "true")
	d.Expect(t, `disconnect_node(f1@localhost).`, "true")
	testkit.Within(t, 5*time.Second, "the nodes reconnect", func() bool { return d.Eval(t, `net_adm:ping(f1@localhost).`) == "pong" })
	a.hears(t, "ears", "any", "[{down,gap}]")
}
