package ingress

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/services/participant"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// others counts the requests to other nodes, of which none responds.
type others struct {
	nodes.Cluster
	silent   []string
	requests int
}

func (*others) Self() nodes.Run          { return nodes.Run{Node: "a"} }
func (*others) Others() []nodes.Run      { return nil }
func (*others) Expected() []nodes.Member { return nil }
func (o *others) Silent() []string       { return o.silent }

func (o *others) AskAll(context.Context, string, []byte) []nodes.Reply {
	o.requests++
	return nil
}

// openService has no SFU.
func openService(t *testing.T) (*Service, *others) {
	t.Helper()
	cluster := &others{}
	s, err := Open(Options{
		Records: sharedrecord.Options{Nodes: cluster, Logger: slog.Default()}, Participants: &participant.Host{}, RTMPURL: "rtmp://127.0.0.1/live",
		WebhookURL: func(room.ID) string { return "" },
	})
	if err != nil {
		t.Fatal(err)
	}
	return s, cluster
}

func createIngress(t *testing.T, s *Service) (*lkpb.IngressInfo, error) {
	return s.create(t.Context(), auth.Claims{}, &lkpb.CreateIngressRequest{RoomName: "talk", ParticipantIdentity: "studio"})
}

func TestIngressesAreLimited(t *testing.T) {
	s, _ := openService(t)
	for i := range sharedrecord.MaxRows {
		s.definitions.Put(sharedrecord.Row[definition]{Key: strconv.Itoa(i)})
	}
	if _, err := createIngress(t, s); err == nil || !strings.Contains(err.Error(), "there are 100000 ingresses") {
		t.Error(err)
	}
}

func TestListOfARoomDoesNotReadOtherRooms(t *testing.T) {
	s, cluster := openService(t)
	for range 10 {
		if _, err := createIngress(t, s); err != nil {
			t.Fatal(err)
		}
	}
	list := func() {
		before := cluster.requests
		found, err := s.list(t.Context(), auth.Claims{}, &lkpb.ListIngressRequest{RoomName: "talk"})
		byID := func(a, b *lkpb.IngressInfo) int { return strings.Compare(a.IngressId, b.IngressId) }
		if err != nil || len(found.Items) != 10 || !slices.IsSortedFunc(found.Items, byID) || cluster.requests != before+1 {
			t.Fatalf("%d requests list %v: %v", cluster.requests-before, found, err)
		}
	}
	alone := testing.AllocsPerRun(5, list)
	for i := range 1000 {
		id := strconv.Itoa(i)
		s.definitions.Put(sharedrecord.Row[definition]{Key: id, Value: definition{ID: id, Room: id}})
	}
	if beside := testing.AllocsPerRun(5, list); beside > alone+100 {
		t.Errorf("%v allocations, and %v beside other rooms", alone, beside)
	}
}

func TestUnknownKeysCauseFewSearches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, cluster := openService(t)
		for range 2 {
			for range 100 {
				if _, err := s.Authenticate(t.Context(), newKey(), false); !errors.Is(err, ErrKey) {
					t.Fatal(err)
				}
			}
			time.Sleep(time.Second)
		}
		if cluster.requests != 10 {
			t.Errorf("%d searches in two seconds", cluster.requests)
		}
	})
}

func TestMalformedKeysCauseNoSearch(t *testing.T) {
	s, cluster := openService(t)
	for _, key := range []string{newKey() + "A", "x" + newKey()[1:], keyPrefix, ""} {
		if _, err := s.Authenticate(t.Context(), key, false); !errors.Is(err, ErrKey) || cluster.requests > 0 {
			t.Fatalf("%q: %v, after %d searches", key, err, cluster.requests)
		}
	}
	if _, err := (*Service)(nil).Authenticate(t.Context(), newKey(), false); !errors.Is(err, ErrKey) {
		t.Errorf("without the service: %v", err)
	}
}

func TestNodeWithoutAnSFURefusesEncoders(t *testing.T) {
	s, _ := openService(t)
	info, err := createIngress(t, s)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Authenticate(t.Context(), info.StreamKey, false); !errors.Is(err, room.ErrPeersDisabled) {
		t.Error(err)
	}
}

// A backend takes "not found" for a deleted ingress, whose key no longer works.
func TestSilentNodeMayHaveTheIngress(t *testing.T) {
	s, cluster := openService(t)
	cluster.silent = []string{"b"}
	if _, err := s.delete(t.Context(), auth.Claims{}, &lkpb.DeleteIngressRequest{IngressId: "IN_none"}); err == nil || !strings.Contains(err.Error(), "b does not respond") {
		t.Error(err)
	}
}

// removals has the peers that were deleted.
type removals struct {
	room.Service
	peers []string
}

func (r *removals) DeletePeer(_ context.Context, _ room.ID, peer string) error {
	r.peers = append(r.peers, peer)
	return nil
}

func TestDeletionDisconnectsTheEncoder(t *testing.T) {
	for name, remove := range map[string]func(*Service, string) error{
		"by a request": func(s *Service, id string) error {
			_, err := s.delete(t.Context(), auth.Claims{}, &lkpb.DeleteIngressRequest{IngressId: id})
			return err
		},
		"by a node that could not reach the room": func(s *Service, id string) error {
			defer s.sweep(t.Context())
			return s.definitions.Delete(t.Context(), id)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, _ := openService(t)
			removed := &removals{}
			s.rooms.Service = removed
			info, err := createIngress(t, s)
			if err != nil {
				t.Fatal(err)
			}
			d, _ := s.definitions.Get(info.IngressId)
			s.begin(&Encoder{definition: d}, "peer")
			s.sweep(t.Context())
			if err := remove(s, d.ID); err != nil || len(removed.peers) != 1 {
				t.Errorf("the deleted peers are %q: %v", removed.peers, err)
			}
		})
	}
}
