// Package call has two people meet in a room of a running node, from any
// machine of a lab: what REST answers, the addresses that the node announces
// and its media port have to fit together for that.
package call

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
)

// Limit is how long a call may take to begin on a quiet machine.
const Limit = 5 * time.Second

// enough packets show that a picture goes on flowing after its first frame.
const enough = 20

// way is how a person's media reach the node.
type way string

// The SDKs use TURN alone, over TCP where UDP is blocked; a browser without them
// uses the media port itself.
const (
	turn    way = "TURN"
	turnTCP way = "TURN over TCP"
	direct  way = "the media port"
)

// Flows has two people on a machine (nil: this one) meet in a new room that
// they ask a node for, and fails the test unless each sees the other. It
// returns the address of the node that holds the room.
func Flows(t testing.TB, from *testkit.Host, api, token string) string {
	t.Helper()
	return flows(t, from, api, token, turn, direct)
}

// FlowsWithoutUDP is Flows for people whose network blocks UDP.
func FlowsWithoutUDP(t testing.TB, from *testkit.Host, api, token string) string {
	t.Helper()
	return flows(t, from, api, token, turnTCP, turnTCP)
}

// While is Flows for a call that goes on until a function returns, which is told the room.
// Both still see each other then.
func While(t testing.TB, from *testkit.Host, api, token string, what func(testkit.Room)) {
	t.Helper()
	if _, err := try(from, api, token, testkit.Slack*Limit, []way{turn, direct}, what); err != nil {
		t.Fatalf("a call through %s: %v", api, err)
	}
}

func flows(t testing.TB, from *testkit.Host, api, token string, ways ...way) string {
	t.Helper()
	began := time.Now()
	address, err := try(from, api, token, testkit.Slack*Limit, ways, nil)
	if err != nil {
		t.Fatalf("a call through %s: %v", api, err)
	}
	t.Logf("a call through %s at %s flows: after %s (limit %s)", api, address, time.Since(began).Round(time.Millisecond), Limit)
	return address
}

// Try is Flows for calls that may fail: the error says what is missing after
// the limit.
func Try(from *testkit.Host, api, token string, limit time.Duration) (address string, err error) {
	return try(from, api, token, limit, []way{turn, direct}, nil)
}

func try(from *testkit.Host, api, token string, limit time.Duration, ways []way, meanwhile func(testkit.Room)) (address string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	room, err := testkit.ReachFrom(from, api, nil).As(token).PostRoom("")
	if err != nil {
		return "", err
	}
	var people []*person
	for i, w := range ways {
		p, err := enter(from, "http://"+resolve(from, room.Address), token, room.ID, fmt.Sprintf("picture-%d", i), w)
		if err != nil {
			return room.Address, err
		}
		defer p.Leave()
		people = append(people, p)
	}
	for i, p := range people {
		if err := p.sees(ctx, people[1-i]); err != nil {
			return room.Address, err
		}
	}
	if meanwhile == nil {
		return room.Address, nil
	}
	meanwhile(room)
	return room.Address, flow(people)
}

// flow waits until each of two people has got more of the other's picture.
func flow(people []*person) error {
	ctx, cancel := context.WithTimeout(context.Background(), testkit.Slack*Limit)
	defer cancel()
	for i, p := range people {
		had := p.picture(people[1-i]).Packets
		if err := p.Await(ctx, func() bool { return p.picture(people[1-i]).Packets >= had+enough }); err != nil {
			return fmt.Errorf("the call has stopped: %v gets nothing more of %v; its connection is %v", p, people[1-i], p.State())
		}
	}
	return nil
}

// resolve puts the address in place of a name that only the machine knows.
func resolve(from *testkit.Host, address string) string {
	name, port, err := net.SplitHostPort(address)
	if err != nil || from == nil || name == "localhost" || net.ParseIP(name) != nil {
		return address
	}
	out, err := from.Try("getent", "ahosts", name)
	if fields := strings.Fields(out); err == nil && len(fields) > 0 {
		return net.JoinHostPort(fields[0], port)
	}
	return address
}

// person is a client that publishes a picture.
type person struct {
	*sfupeer.Socket
	way way
}

func (p *person) String() string { return "the peer that uses " + string(p.way) }

// enter adds a peer to a room at the node that holds it, and joins.
func enter(from *testkit.Host, api, token, room, picture string, w way) (*person, error) {
	status, body, err := testkit.ReachFrom(from, api, nil).As(token).Do(http.MethodPost, "/room/"+room+"/peer", `{"type":"webrtc","options":{}}`)
	if err != nil {
		return nil, err
	}
	var added struct{ Data struct{ Token string } }
	if err := json.Unmarshal([]byte(body), &added); err != nil || status != http.StatusCreated {
		return nil, fmt.Errorf("add a peer at %s: status %d: %s", api, status, body)
	}
	o, err := Options(from)
	if err != nil {
		return nil, err
	}
	o.Relay, o.TCP = w != direct, w == turnTCP
	s, err := sfupeer.Enter(api, added.Data.Token, o, nil)
	if err != nil {
		return nil, err
	}
	p := &person{s, w}
	if err := p.Publish(&sfupeer.Source{ID: picture, Kind: "video", Codec: "VP8"}); err != nil {
		p.Leave()
		return nil, err
	}
	return p, nil
}

// Options are those of a client on a machine.
func Options(from *testkit.Host) (sfupeer.Options, error) {
	if from = cmp.Or(from, testkit.ThisMachine()); from == nil {
		return sfupeer.Options{}, nil
	}
	n, err := newNetwork(from)
	if err != nil {
		return sfupeer.Options{}, err
	}
	return sfupeer.Options{
		HTTP: &http.Client{Transport: &http.Transport{DialContext: from.Dial, DisableKeepAlives: true}},
		Setting: func(s *webrtc.SettingEngine) {
			s.SetNet(n)
			s.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
			if len(from.Addresses) > 0 { // else there is loopback only
				s.SetIncludeLoopbackCandidate(false)
				s.SetInterfaceFilter(nil)
				s.SetIPFilter(nil)
			}
		},
	}, nil
}

// picture is what has come of another's picture.
func (p *person) picture(other *person) (r sfupeer.Received) {
	for track, owner := range p.Tracks() {
		if owner == other.ID() {
			r = p.Received(track)
		}
	}
	return r
}

// sees waits for the other's picture.
func (p *person) sees(ctx context.Context, other *person) error {
	picture := func() sfupeer.Received { return p.picture(other) }
	if err := p.Await(ctx, func() bool { return picture().Packets >= enough }); err != nil {
		return fmt.Errorf("%v has %d packets of %v; its connection is %v, the other's %v", p, picture().Packets, other, p.State(), other.State())
	}
	return sfupeer.Decodes(ctx, p.Client, picture().TrackID)
}
