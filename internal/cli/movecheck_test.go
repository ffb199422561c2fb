package cli

import (
	"net"
	"strings"
	"testing"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/wire/overview"
)

func TestWhyNoTarget(t *testing.T) {
	green := []httpapi.ClusterNode{{Node: "green", State: "up", Kind: "fjord"}}
	for want, r := range map[string]httpapi.ClusterReport{
		"no other Fjord node":      {Nodes: []httpapi.ClusterNode{{Node: "app", State: "up", Kind: "other"}}},
		"FJ_ROOM_ROUTING=spanning": {Nodes: green},
		"is down: no UDP":          {Nodes: green, Trunks: []overview.Trunk{{To: "green", State: overview.LinkDown, Reason: "no UDP"}}},
	} {
		if got := whyNoTarget(r); !strings.Contains(got, want) {
			t.Errorf("%q lacks %q", got, want)
		}
	}
}

func TestCheckMoveAddresses(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	const closed = "127.0.0.1:1"
	for address, refused := range map[string]bool{listener.Addr().String() + "/media": false, closed: true, "localhost": false} {
		err := checkMoveAddresses(t.Context(), httpapi.ClusterReport{
			Nodes: []httpapi.ClusterNode{{Node: "green", Address: address}}, Trunks: []overview.Trunk{{To: "green", State: overview.LinkUp}},
		})
		if (err != nil) != refused {
			t.Errorf("%s: %v", address, err)
		}
	}
}

func TestWhyStalled(t *testing.T) {
	green, link := []httpapi.ClusterNode{{Node: "green"}}, []overview.Trunk{{To: "green", State: overview.LinkUp}}
	for want, r := range map[string]httpapi.ClusterReport{
		"no other Fjord node": {Peers: 1},
		"FJ_COMPONENTS_USED":  {Nodes: green, Trunks: link},
		"the server's log":    {Nodes: green, Trunks: link, Peers: 1},
	} {
		if got := whyStalled(r); !strings.Contains(got, want) {
			t.Errorf("%q lacks %q", got, want)
		}
	}
}

func TestDrainSaysThatComponentsMove(t *testing.T) {
	r := httpapi.ClusterReport{Usage: httpapi.UsageJSON{Rooms: 1}, Trunks: []overview.Trunk{{State: overview.LinkUp}}}
	if got := (drainArgs{move: true}).begun(r, 0); !strings.Contains(got, "moving to other nodes, and so are components.") {
		t.Error(got)
	}
}
