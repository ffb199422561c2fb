package mixed

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/netem"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/livekit"
)

const roomWithTracks = `{"name":"talk","egress":{"tracks":{"filepath":"t.x"}}}`

// startTrackEgress returns the body that stops or lists the egress.
func (l *serviceLab) startTrackEgress(n *spanlab.Node, peer, track string) string {
	l.t.Helper()
	body := fmt.Sprintf(`{"roomName":"talk","trackId":%q,"file":{}}`, livekit.TrackSID(peer, track))
	return `{"egressId":"` + decodeResponse[listedEgress](l.t, l.twirp(n, "Egress/StartTrackEgress", body, http.StatusOK)).ID + `"}`
}

// expectStatuses waits until the egresses of the room have these, in the order of their starts.
func (l *serviceLab) expectStatuses(n *spanlab.Node, want ...string) (list []listedEgress) {
	l.t.Helper()
	defer func() {
		if l.t.Failed() {
			l.t.Logf("the egresses are %+v", list)
		}
	}()
	testkit.Within(l.t, 2*time.Minute, fmt.Sprint("the egresses are ", want), func() bool {
		time.Sleep(250 * time.Millisecond)
		list = l.egresses(n)
		return slices.EqualFunc(list, want, func(e listedEgress, status string) bool { return e.Status == "EGRESS_"+status })
	})
	return list
}

// The publisher and the room both change their nodes. One egress is requested, and one is the room's own.
func TestTrackEgressOutlastsTheRestartOfEachNode(t *testing.T) {
	for _, delay := range []float64{testkit.LANDelay, 125} {
		t.Run(fmt.Sprint(delay), func(t *testing.T) {
			withServices(t, 2, "spanning", nil, func(t *testing.T, l *serviceLab) {
				a, b := l.Nodes[0], l.Nodes[1]
				a.Host.Simulated.SetLink(b.Host.Simulated, netem.Shape{Delay: delay})
				b.Host.Simulated.SetLink(a.Host.Simulated, netem.Shape{Delay: delay})
				l.twirp(a, "RoomService/CreateRoom", roomWithTracks, http.StatusOK)
				speaker := l.JoinResuming(a, "talk", spanlab.Audio("voice"))
				l.expectStatuses(b, "ACTIVE")
				l.startTrackEgress(b, speaker.Peer.ID, "voice")

				began := time.Now()
				for _, n := range l.Nodes {
					time.Sleep(4 * time.Second)
					n.Terminate()
					l.launch(n)
				}
				time.Sleep(4 * time.Second)
				l.expectStatuses(a, "ACTIVE", "ACTIVE")
				recorded := time.Since(began)

				speaker.Close()
				for _, e := range l.expectStatuses(a, "COMPLETE", "COMPLETE") {
					if got := e.Files[0].Duration; got < recorded-time.Second || got > recorded+4*time.Second {
						t.Errorf("%+v after %s", e, recorded)
					}
				}
				if waited := time.Since(began) - recorded; waited > 10*time.Second {
					t.Errorf("the egresses end %s after the leave", waited)
				}

				l.JoinResuming(b, "talk", spanlab.Audio("voice")) // the policy has outlasted the restarts too
				l.expectStatuses(a, "COMPLETE", "COMPLETE", "ACTIVE")
			})
		})
	}
}

func TestTrackEgressOutlastsTheCrashOfANode(t *testing.T) {
	for _, lost := range []string{"the owner", "the publisher's node"} {
		t.Run(lost, func(t *testing.T) {
			withServices(t, 2, "spanning", nil, func(t *testing.T, l *serviceLab) {
				owner, other := l.createTalk(`"persistent":true`)
				speaker := l.JoinResuming(other, "talk", spanlab.Audio("voice"))
				l.startTrackEgress(owner, speaker.Peer.ID, "voice")
				l.expectStatuses(owner, "ACTIVE")
				time.Sleep(5 * time.Second)

				n := map[bool]*spanlab.Node{true: owner, false: other}[lost == "the owner"]
				n.Kill(t)
				time.Sleep(10 * time.Second)
				l.launch(n)
				time.Sleep(70 * time.Second)
				l.expectStatuses(owner, "ACTIVE")
				speaker.Close()
				if e := l.expectStatuses(owner, "COMPLETE")[0]; e.Files[0].Duration < 70*time.Second {
					t.Errorf("%+v", e)
				}
			})
		})
	}
}

// The next owner takes no components until it has given up those on the silent node.
func TestTrackThatAppearsWhileTheOwnerIsSilentIsRecorded(t *testing.T) {
	withServices(t, 3, "spanning", nil, func(t *testing.T, l *serviceLab) {
		l.twirp(l.Nodes[0], "RoomService/CreateRoom", roomWithTracks, http.StatusOK)
		owner := l.Nodes[slices.IndexFunc(l.Nodes, func(n *spanlab.Node) bool { return len(n.Matches(`Created room`)) > 0 })]
		other := l.Nodes[slices.IndexFunc(l.Nodes, func(n *spanlab.Node) bool { return n != owner })]
		l.JoinResuming(other, "talk", spanlab.Audio("first"))
		l.expectStatuses(other, "ACTIVE")

		defer l.Freeze(owner, time.Minute)()
		logged := func(text string) bool {
			return slices.ContainsFunc(l.Others(owner), func(n *spanlab.Node) bool { return len(n.Matches(text)) > 0 })
		}
		testkit.Within(t, spanlab.Limit, "the room has another owner", func() bool { return logged("Took over a room") })
		l.JoinResuming(other, "talk", spanlab.Audio("second"))
		testkit.Within(t, spanlab.Limit, "the room refuses the egress", func() bool { return logged("Cannot start the egress") })
		testkit.Within(t, time.Minute, "the room takes components", func() bool { return logged("Added component") })

		began := time.Now()
		l.expectStatuses(other, "ACTIVE", "ACTIVE")
		if waited := time.Since(began); waited > 2*time.Second {
			t.Errorf("the egress starts %s after the room has taken components", waited)
		}
	})
}

func TestRoomStartsOneEgressForEachPublication(t *testing.T) {
	for _, routing := range []string{"off", "spanning"} {
		t.Run(routing, func(t *testing.T) {
			withServices(t, 2, routing, nil, func(t *testing.T, l *serviceLab) {
				a, b := l.Nodes[0], l.Nodes[1]
				l.twirp(a, "RoomService/CreateRoom", roomWithTracks, http.StatusOK)
				owner := map[bool]*spanlab.Node{true: a, false: b}[a.Status(http.MethodGet, "/room/talk", "") == http.StatusOK]
				voice := spanlab.Audio("voice")
				speaker := l.Join(owner, "talk", voice)
				l.expectStatuses(b, "ACTIVE")
				time.Sleep(2 * time.Second)

				if err := speaker.Unpublish(voice); err != nil {
					t.Fatal(err)
				}
				first := l.expectStatuses(b, "COMPLETE")[0]
				if want := "t-" + livekit.TrackSID(speaker.Account.Peer.ID, "voice") + ".x.ogg"; filepath.Base(first.Files[0].Location) != want {
					t.Errorf("%+v, want %s", first, want)
				}

				for _, n := range l.Nodes { // one of them is not the owner
					if err := speaker.Publish(spanlab.Audio(n.Name)); err != nil {
						t.Fatal(err)
					}
					time.Sleep(2 * time.Second)
					list := l.egresses(n)
					l.twirp(n, "Egress/StopEgress", `{"egressId":"`+list[len(list)-1].ID+`"}`, http.StatusOK)
				}
				time.Sleep(10 * time.Second)
				l.expectStatuses(b, "COMPLETE", "COMPLETE", "COMPLETE")

				// The next room of that name has no such egress.
				l.twirp(a, "RoomService/DeleteRoom", `{"room":"talk"}`, http.StatusOK)
				a.MustPostRoom(t, `{"roomId":"talk"}`)
				owner = map[bool]*spanlab.Node{true: a, false: b}[a.Status(http.MethodGet, "/room/talk", "") == http.StatusOK]
				l.Join(owner, "talk", spanlab.Audio("voice"))
				time.Sleep(10 * time.Second)
				l.expectStatuses(b, "COMPLETE", "COMPLETE", "COMPLETE")
			})
		})
	}
}

func TestEgressOfAFullRoomFailsOnceAndVisibly(t *testing.T) {
	withServices(t, 1, standalone, nil, func(t *testing.T, l *serviceLab) {
		n := l.Nodes[0]
		l.twirp(n, "RoomService/CreateRoom", roomWithTracks, http.StatusOK)
		const phone = `{"type":"sip","options":{"register":false,"registrarCredentials":{"address":"127.0.0.1:5099","username":"a","password":"b"}}}`
		for range room.MaxComponents - 1 {
			l.expect(n.Fjord, apiRequest{http.MethodPost, "/room/talk/component", phone}, http.StatusCreated)
		}

		l.Join(n, "talk", []*sfupeer.Source{spanlab.Audio("first"), spanlab.Audio("second")}...)
		time.Sleep(10 * time.Second)
		list := l.egresses(n)
		text := fmt.Sprint(list)
		if len(list) != 2 || !strings.Contains(text, "EGRESS_ACTIVE") || !strings.Contains(text, "EGRESS_FAILED") || !strings.Contains(text, "256 components") {
			t.Errorf("the egresses are %s", text)
		}
		if !slices.Contains(l.webhooks(), "egress_ended FAILED") || len(n.Matches("Cannot start the egress")) != 1 {
			t.Errorf("the webhooks are %q, and the log:\n%s", l.webhooks(), n.Log())
		}
	})
}

func (l *serviceLab) webhooks() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.seen)
}

func TestTrackEgressWaitsForItsTrack(t *testing.T) {
	withServices(t, 1, standalone, nil, func(t *testing.T, l *serviceLab) {
		n := l.Nodes[0]
		l.twirp(n, "RoomService/CreateRoom", `{"name":"talk"}`, http.StatusOK)
		speaker := l.Join(n, "talk")
		sid := livekit.TrackSID(speaker.Account.Peer.ID, "voice")
		l.twirp(n, "Egress/StartTrackEgress", `{"roomName":"talk","trackId":"`+sid+`","file":{}}`, http.StatusNotFound, "track "+sid+" not found")

		time.AfterFunc(time.Second, func() { _ = speaker.Publish(spanlab.Audio("voice")) })
		l.startTrackEgress(n, speaker.Account.Peer.ID, "voice")
		l.twirp(n, "Egress/StartTrackCompositeEgress", `{"roomName":"talk","videoTrackId":"`+sid+`","file":{}}`, http.StatusBadRequest, "video_track_id")
		l.expectStatuses(n, "ACTIVE")

		// These egresses do not count as a repetition of one for the whole room.
		l.twirp(n, startEgress, audioFile(""), http.StatusOK)
	})
}

// The sample has a room with egress.tracks, and the running egress of a track. See docs/develop/formats.md.
func TestStoredPolicyStartsEgresses(t *testing.T) {
	state, err := os.ReadFile(filepath.Join(testkit.Root(t), "testdata/formats/egress-policy-1/state.db"))
	if err != nil {
		t.Fatal(err)
	}
	simlab.SimulateFrom(t, time.Unix(1799089210, 0), func(t *testing.T) {
		l := newServiceLab(t, 1, standalone, nil)
		n := l.Nodes[0]
		giveState(t, n, state)
		l.launch(n)

		l.Join(n, "talk", spanlab.Audio("other"))
		l.expectStatuses(n, "ACTIVE", "ACTIVE")
		l.twirp(n, "Egress/ListEgress", `{}`, http.StatusOK, `"filepath":"t-{track_id}.x"`)

		// The stored one has taken no other track, and its own does not return. The sample lacks its part.
		l.expectStatuses(n, "FAILED", "ACTIVE")
	})
}
