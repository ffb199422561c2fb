//go:build e2e

package panics

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/signalclient"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

// call is a persistent room in which a client at the first node and one at the second receive each other.
type call struct {
	room     string
	nodes    []*spanlab.Node
	speaker  string // the peer id of the first client
	sessions []*sfupeer.Session
}

func (c *call) node(i int) *spanlab.Node { return c.nodes[i%len(c.nodes)] }

func (l *lab) startCall(ctx context.Context, nodes []*spanlab.Node) (*call, error) {
	l.rooms++
	c := &call{room: fmt.Sprint("room", l.rooms), nodes: nodes}
	// The response waits for the disk, because the room is persistent.
	config := fmt.Sprintf(`{"roomId":%q,"region":%q,"persistent":true}`, c.room, nodes[0].Name)
	if err := request(ctx, c.node(0), http.MethodPost, "/room", config, nil); err != nil {
		return c, err
	}
	for i, source := range []*sfupeer.Source{spanlab.Audio("microphone"), spanlab.Video("camera")} {
		var a spanlab.Account
		if err := request(ctx, c.node(i), http.MethodPost, "/room/"+c.room+"/peer", `{"type":"webrtc"}`, &a); err != nil {
			return c, err
		}
		if i == 0 {
			c.speaker = a.Peer.ID
		}
		addresses := l.Addresses(c.node(i))
		if !l.spanning { // only the room's node takes its peers
			owner, _, _ := strings.Cut(a.URL, "/")
			addresses = []string{owner}
		}
		c.sessions = append(c.sessions, sfupeer.NewSession(addresses, a.Token, l.ClientOptions(), source))
	}
	return c, c.flows(ctx)
}

// flows waits until both clients receive new packets.
func (c *call) flows(ctx context.Context) error {
	if c == nil || len(c.sessions) < 2 {
		return errors.New("the call lacks its clients")
	}
	since := time.Now()
	for i, track := range []string{"camera", "microphone"} {
		s := c.sessions[i]
		if err := await(ctx, "the "+track, func() bool { return s.Client() != nil && s.Client().Received(track).Last.After(since) }); err != nil {
			return fmt.Errorf("%w: %+v", err, s.History())
		}
	}
	return nil
}

// leave ends the clients, and deletes the room if it can.
func (c *call) leave() {
	if c == nil {
		return
	}
	for _, s := range c.sessions {
		s.Close()
	}
	c.sessions = nil
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = request(ctx, c.node(1), http.MethodDelete, "/room/"+c.room, "", nil) // a node may have exited
}

// serves checks that a node serves rooms, media, webhooks and its disk, together with the others.
func (l *lab) serves(ctx context.Context, n *spanlab.Node) error {
	for _, at := range l.Nodes {
		for _, path := range []string{"/readyz", "/room", "/cluster"} {
			if err := request(ctx, at, http.MethodGet, path, "", nil); err != nil {
				return err
			}
		}
	}
	c, err := l.startCall(ctx, l.from(n))
	defer c.leave()
	if err != nil {
		return err
	}
	if err := request(ctx, c.node(2), http.MethodDelete, "/room/"+c.room, "", nil); err != nil {
		return err
	}
	for _, kind := range []string{"room_created", "peer_connected", "room_deleted"} {
		if err := l.awaitWebhook(ctx, c.room, kind); err != nil {
			return err
		}
	}
	if n.Metric("fjord_state_unwritable") != 0 { // with spanning rooms, the other nodes' disks are enough for a response
		return fmt.Errorf("%s cannot write its state file", n.Name)
	}
	return request(ctx, n, http.MethodGet, "/events?limit=1", "", nil)
}

// work uses more of a node than serves does. It stops at the first error.
func (l *lab) work(ctx context.Context, n *spanlab.Node) error {
	c, err := l.startCall(ctx, l.from(n))
	defer c.leave()
	if err != nil {
		return err
	}
	room := "/room/" + c.room
	var recording struct{ ID string }
	if err := request(ctx, n, http.MethodPost, room+"/component", `{"type":"recording","options":{"format":"webm"}}`, &recording); err != nil {
		return err
	}
	if err := l.visitWithLiveKit(ctx, c); err != nil {
		return err
	}
	for _, r := range [][3]string{
		{http.MethodGet, room}, {http.MethodGet, "/room"}, {http.MethodGet, "/health"}, {http.MethodGet, "/cluster/view"},
		{http.MethodPost, room + "/invitation"}, {http.MethodDelete, room + "/component/" + recording.ID},
		{http.MethodGet, "/local-recording?roomId=" + c.room}, {http.MethodGet, "/events?limit=10"},
		{http.MethodDelete, room + "/peer/" + c.speaker}, {http.MethodDelete, room},
	} {
		if err := request(ctx, n, r[0], r[1], r[2], nil); err != nil {
			return err
		}
	}
	if _, _, err := testkit.ReachFrom(n.Host, "http://127.0.0.1:9568", nil).Do(http.MethodGet, "/metrics", ""); err != nil {
		return err
	}
	return l.awaitWebhook(ctx, c.room, "room_deleted")
}

func (l *lab) visitWithLiveKit(ctx context.Context, c *call) error {
	options := l.ClientOptions()
	server := signalclient.Server{Address: c.node(0).Address, HTTP: options.HTTP, Key: "key", Secret: liveKitSecret}
	options.Setting(&server.Settings)
	client, err := server.Join(ctx, signalclient.Participant{Room: c.room, Name: "guest", Publishes: true})
	if err != nil {
		return err
	}
	defer client.Leave()
	var track string
	err = client.Await(ctx, func(v *signalclient.View) bool {
		track = v.Microphone(c.speaker).GetSid()
		return track != ""
	})
	if err != nil {
		return err
	}
	return errors.Join(client.Subscribe(track, true), client.SetAttribute("hand", "up"), client.Mute(true), client.Ping(), c.flows(ctx))
}

// functionsOf returns the functions that run at a node in each of two rounds of use.
func (l *lab) functionsOf(n *spanlab.Node, use func()) []string {
	var rounds [2][]string
	for i := range rounds {
		l.controls[n].Reset()
		use()
		rounds[i] = l.controls[n].Seen()
	}
	return slices.DeleteFunc(rounds[0], func(name string) bool { return !slices.Contains(rounds[1], name) })
}
