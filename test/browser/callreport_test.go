//go:build e2e

package browser

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/events/callreport"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/sfu"
)

// reportedNode is a node whose media pass an emulated link.
type reportedNode struct {
	*testkit.Fjord
	path *sfupeer.Path
}

// startReportedNodes starts one node, or a spanning cluster in which peers have their media where they connect.
func startReportedNodes(t *testing.T, count int) (nodes []reportedNode) {
	cluster := testkit.NewCluster(t)
	for i, port := range testkit.FreePorts(t, count) {
		env := map[string]string{
			"FJ_WEBRTC_TURN_IP": sfupeer.Advertised, "FJ_WEBRTC_TURN_LISTEN_IP": "127.0.0.1", "FJ_WEBRTC_TURN_PORT_RANGE": fmt.Sprintf("%d-%[1]d", port),
			"FJ_JOIN_KEY": testkit.JoinKey,
		}
		if count > 1 {
			maps.Copy(env, cluster.Env)
			env["FJ_DIST_NODE_NAME"], env["FJ_DIST_NODES"] = fmt.Sprintf("n%d@localhost", i), "n0@localhost"
			env["FJ_ROOM_ROUTING"], env["FJ_REGION"] = "spanning", strconv.Itoa(i)
		}
		path := sfupeer.NewPathTo(t, netip.MustParseAddrPort("127.0.0.1:"+strconv.Itoa(port)))
		nodes = append(nodes, reportedNode{startNode(t, env), path})
	}
	testkit.Within(t, adaptLimit, "the trunk is up", func() bool {
		_, text, _ := nodes[0].Do(http.MethodGet, "/cluster", "")
		var cluster struct {
			Data struct{ Trunks []struct{ State string } }
		}
		_ = json.Unmarshal([]byte(text), &cluster) // an error leaves it empty
		return count == 1 || len(cluster.Data.Trunks) > 0 && cluster.Data.Trunks[0].State == "up"
	})
	return nodes
}

func (n reportedNode) join(t *testing.T, with client, identity string) *page {
	p := open(t, with, identity)
	token := testkit.JoinToken(testkit.JoinKey, "lesson", identity, map[string]any{"create": true, "attributes": map[string]any{"name": "<b>" + identity}})
	invitation{Token: token, Host: strings.TrimPrefix(n.API, "http://")}.try(p, nil)
	p.until(joinLimit, "joins", func(v view) bool { return v.ID != "" })
	return p
}

// reports waits until the report on an identity satisfies a condition.
func (n reportedNode) reports(t *testing.T, identity, what string, holds func(room.Quality) bool) (found callreport.Participant) {
	t.Helper()
	defer func() { text, _ := json.Marshal(found.Quality); t.Logf("%s %s: %s", identity, what, text) }()
	testkit.Within(t, 2*adaptLimit, identity+" "+what, paced(func() bool {
		var r struct{ Data callreport.Report }
		_, text, _ := n.Do(http.MethodGet, "/room/lesson/report", "")
		_ = json.Unmarshal([]byte(text), &r) // an error leaves it empty
		for _, call := range r.Data.Calls {
			for _, p := range call.Participants {
				if p.Identity == identity {
					found = p
					return holds(p.Quality)
				}
			}
		}
		return false
	}))
	return found
}

// The figures of a participant behind a bad link are those of the link and of its decoder.
//
//fjord:soak collects statistics under loss
func TestCallReportOnABadNetwork(t *testing.T) {
	for name, count := range map[string]int{"one node": 1, "spanning": 2} {
		t.Run(name, func(t *testing.T) {
			overlap(t, heavy)
			nodes := startReportedNodes(t, count)
			near, far := nodes[0], nodes[count-1]
			ana := near.join(t, own, "ana")
			camera, microphone := ana.camera(nil), ana.microphone()
			ana.until(mediaLimit, "sends", func(v view) bool { return v.Arrived > 0 })
			far.path.Spare()

			const delay = 80 * time.Millisecond
			far.path.Impair(sfupeer.Impairment{Delay: delay}, sfupeer.Impairment{Delay: delay})
			ben := far.join(t, own, "ben")
			ben.microphone()
			ben.progress(camera, microphone)
			before := near.reports(t, "ben", "is measured", func(q room.Quality) bool {
				return q.Uplink != nil && q.Downlink != nil && q.RoundTrip != nil && q.Audio != nil && q.Video != nil
			}).Quality
			if rtt := 2 * delay.Milliseconds(); before.RoundTrip.MeanMs < float64(rtt-10) || *before.TimeToFirstMediaMs < rtt || *before.Transport != "udp" {
				t.Errorf("RTT %+v, first media after %d ms over %s", before.RoundTrip, *before.TimeToFirstMediaMs, *before.Transport)
			}

			// Beyond a third, redundancy and retransmission cannot hide the loss.
			far.path.Impair(sfupeer.Impairment{Delay: delay, Loss: 0.15}, sfupeer.Impairment{Delay: delay, Loss: 0.45})
			since := func(before, now *sfu.PacketLoss, want float64) bool {
				packets := now.Packets - before.Packets
				loss := float64(now.Lost-before.Lost) / float64(packets)
				return packets > 300 && loss > want*2/3 && loss < want*3/2
			}
			after := near.reports(t, "ben", "has the link's loss", func(q room.Quality) bool {
				return since(before.Uplink, q.Uplink, 0.15) && since(before.Downlink, q.Downlink, 0.45) &&
					q.Audio.ConcealedMs > before.Audio.ConcealedMs+100 && q.Video.FrozenMs > before.Video.FrozenMs
			})
			const samplesPerMs = 48
			v := ben.look() // its counters start again if it rejoins
			if decoder := int64(v.Tracks[microphone].Concealed) / samplesPerMs; v.emitted("stateChanged", "reconnecting") == 0 && after.Quality.Audio.ConcealedMs > decoder+1 {
				t.Errorf("the decoder has concealed only %d ms", decoder)
			}
			far.path.Impair(sfupeer.Impairment{}, sfupeer.Impairment{})

			near.join(t, newest, "cleo").progress(camera)
			sdk := far.reports(t, "cleo", "has the server's figures", func(q room.Quality) bool {
				return q.RoundTrip != nil && q.Downlink != nil && q.Downlink.Loss < 0.1
			})
			if q := sdk.Quality; q.Audio != nil || q.Video != nil || q.Uplink != nil {
				t.Errorf("a published SDK that only receives has %+v", q)
			}
			far.reports(t, "ana", "has a clean uplink", func(q room.Quality) bool { return q.Uplink != nil && q.Uplink.Loss < 0.1 && q.UserAgent != nil })

			ana.call("disconnect", nil, nil)
			d := openDashboard(t, far.API+"/dashboard")
			d.fill(testkit.Token)
			d.part("reports")
			d.says("#report", "<b>ana", "left", "<b>ben", "connected", "UDP", "unknown")
			testkit.Within(t, adaptLimit, "the room is deleted", func() bool {
				status, _, _ := near.Do(http.MethodDelete, "/room/lesson", "")
				return status == http.StatusNoContent || status == http.StatusNotFound
			})
			d.says("#reports-rooms", "lesson", "until")
			d.says("#report", "room ended")
			d.shoot("reports-phone", 390, 844, "dark")
			d.shoot("reports", 1400, 700, "light")
			d.quiet()
		})
	}
}

// WHIP and WHEP have the figures that the server measures, and no others.
//
//fjord:soak waits for statistics
func TestCallReportOfWHIPAndWHEP(t *testing.T) {
	overlap(t, light)
	node := reportedNode{Fjord: startNode(t, map[string]string{"FJ_JOIN_KEY": testkit.JoinKey})}
	pages := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		_, _ = io.WriteString(w, whipPage)
	}))
	defer pages.Close()
	d := openDashboard(t, pages.URL)
	start := func(function, protocol string) {
		token := testkit.JoinToken(testkit.JoinKey, "lesson", protocol, map[string]any{"create": true})
		d.do("evaluate", map[string]any{"code": fmt.Sprintf("%s(%q, %q)", function, node.API+"/"+protocol+"/lesson", token)}, nil)
	}
	start("publish", "whip")
	publisher := node.reports(t, "whip", "sends", func(q room.Quality) bool { return q.Uplink != nil && q.TimeToFirstMediaMs != nil }).Quality
	start("watch", "whep")
	player := node.reports(t, "whep", "receives", func(q room.Quality) bool { return q.Downlink != nil && q.RoundTrip != nil }).Quality
	if publisher.Downlink != nil || publisher.RoundTrip != nil || player.Uplink != nil || player.Audio != nil || player.Video != nil {
		t.Errorf("figures that were not measured: %+v, %+v", publisher, player)
	}
}
