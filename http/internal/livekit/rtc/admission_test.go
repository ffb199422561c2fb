package rtc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

func joinOf(token string) (*join, error) {
	return readJoin(testKeys, httptest.NewRequest(http.MethodGet, "/rtc?access_token="+token, nil))
}

func mustJoinOf(t *testing.T, token string) *join {
	t.Helper()
	j, err := joinOf(token)
	if err != nil {
		t.Fatal(err)
	}
	return j
}

func withAttribute(name, value string) string {
	return "&join_request=" + wrap(&lkpb.JoinRequest{ParticipantAttributes: map[string]string{name: value}})
}

func TestJoinsBeyondTheGrantsAreRefused(t *testing.T) {
	tooMany := wrap(&lkpb.JoinRequest{ClientInfo: &lkpb.ClientInfo{Capabilities: make([]lkpb.ClientInfo_Capability, maxCapabilities+1)}})
	for token, want := range map[string]string{
		tokenOf("ana", `,"room":""`, ""):                       "401 permissions denied",
		tokenOf("ana", "", "") + withAttribute("role", "host"): "401 permissions denied",
		tokenOf("ana", "", "") + "&join_request=" + tooMany:    "400 a client may have",
		tokenOf("ana", "", "") + "&publish=screen":             "400 the parameter publish",
	} {
		_, err := joinOf(token)
		if status, text := describe(err); !strings.HasPrefix(fmt.Sprint(status, " ", text), want) {
			t.Errorf("%d %s, want %s", status, text, want)
		}
	}
	j := mustJoinOf(t, tokenOf("ana", `,"canUpdateOwnMetadata":true`, `,"attributes":{"role":"guest"}`)+withAttribute("role", ""))
	if j.profile.Attributes["role"] != "guest" {
		t.Errorf("the join has deleted an attribute of its token: %v", j.profile.Attributes)
	}
}

func TestPeerGetsTheGrantsOfItsToken(t *testing.T) {
	for grants, want := range map[string]room.EffectivePermissions{
		`,"canPublish":false`:                       {Subscribe: true},
		`,"canPublish":false,"canPublishData":true`: {Subscribe: true, SendMessages: true},
		`,"hidden":true,"canSubscribe":false`:       {SendMessages: true},
		`,"canPublishSources":["camera"]`:           {PublishVideo: true, Subscribe: true, SendMessages: true},
		`,"canPublishData":false,"roomAdmin":true`:  {PublishAudio: true, PublishVideo: true, PublishScreen: true, Subscribe: true},
	} {
		if j := mustJoinOf(t, tokenOf("ana", grants, "")); j.peer.Permissions.Effective() != want || j.peer.Entry.Exempt {
			t.Errorf("%s: %+v, %+v", grants, j.peer.Permissions.Effective(), j.peer.Entry)
		}
	}
	if !mustJoinOf(t, tokenOf("ana", "", `,"kind":"agent"`)).peer.Entry.Exempt {
		t.Error("an agent must pass the lock")
	}
}

// onePeer has a room with this peer. Without one it has no room, until that is created.
type onePeer struct {
	room.Service
	peer room.Peer
}

func (o *onePeer) Get(context.Context, room.ID) (room.Room, error) {
	if o.peer.ID == "" {
		return room.Room{}, room.ErrNotFound
	}
	return room.Room{}, nil
}

func (o *onePeer) Create(context.Context, room.Config) (room.Created, error) {
	o.peer.ID = "of a new room"
	return room.Created{}, nil
}

func (o *onePeer) AddPeer(ctx context.Context, id room.ID, _ room.PeerConfig) (room.Peer, error) {
	_, err := o.Get(ctx, id)
	return o.peer, err
}

func admissionOf(p room.Peer) Admission {
	return Admission{
		Rooms: rooms.Rooms{Service: &onePeer{peer: p}}, AutoCreate: true, Deletions: &admit.Deletions{},
		Removed: func(_ room.ID, peer string) bool { return peer == "removed" },
	}
}

// The room has forgotten these revocations, as one that was created again has.
func TestRevokedTokensNeitherJoinNorCreate(t *testing.T) {
	const revoked = 2_000_999
	for name, c := range map[string]struct {
		key, claims string
		want        error
	}{
		"a deleted room":           {"r", `,"iat":2000`, errRoomDeleted},
		"a removed participant":    {admit.SubjectKey("r", "ana"), `,"iat":2000`, room.ErrTokenRevoked},
		"its refresh token":        {"", `,"fjord":{"peer":"removed"}`, room.ErrTokenRevoked},
		"a token without a time":   {"r", `,"nbf":0`, nil},
		"a later token":            {"r", `,"iat":2001`, nil},
		"another participant gone": {admit.SubjectKey("r", "ben"), `,"iat":2000`, nil},
	} {
		for _, peer := range []string{"exists", ""} {
			a := admissionOf(room.Peer{ID: peer})
			a.Deletions.Add(c.key, revoked)
			if _, err := a.admit(t.Context(), mustJoinOf(t, tokenOf("ana", "", c.claims))); !errors.Is(err, c.want) {
				t.Errorf("%s, peer %q: %v, want %v", name, peer, err, c.want)
			}
		}
	}
	a := admissionOf(room.Peer{})
	a.Deletions.Ask = func(context.Context, []byte) [][]byte { return [][]byte{fmt.Append(nil, revoked)} }
	if peer, err := a.admit(t.Context(), mustJoinOf(t, tokenOf("ana", "", `,"iat":2000`))); !errors.Is(err, errRoomDeleted) {
		t.Errorf("a deletion that only another node knows: %+v, %v", peer, err)
	}
}

func TestWaitingPeerDoesNotJoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), admitLimit)
		defer cancel()
		if _, err := admissionOf(room.Peer{ID: "p", Waiting: true}).admit(ctx, mustJoinOf(t, tokenOf("ana", "", ""))); !errors.Is(err, admit.ErrWaiting) {
			t.Error(err)
		}
	})
}

func TestResumeNeedsItsConnectedPeer(t *testing.T) {
	for _, c := range []struct {
		peer room.Peer
		want error
	}{
		{room.Peer{ID: "p", Status: room.Connected}, nil},
		{room.Peer{ID: "p", Status: room.Disconnected}, admit.ErrNoSession},
		{room.Peer{ID: "next", Status: room.Connected}, admit.ErrNoSession},
	} {
		if _, err := admissionOf(c.peer).resume(t.Context(), mustJoinOf(t, tokenOf("ana", "", "")), livekit.NewParticipantSID("p")); !errors.Is(err, c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestRefreshTokenEndsWithItsPeer(t *testing.T) {
	var sent []string
	r := &refresher{keys: testKeys, first: mustJoinOf(t, tokenOf("ana", "", "")).claims, log: slog.New(slog.DiscardHandler), send: func(message []byte) {
		var m lkpb.SignalResponse
		_ = proto.Unmarshal(message, &m)
		sent = append(sent, m.GetRefreshToken())
	}}
	r.update("removed", livekit.Profile{Permission: &lkpb.ParticipantPermission{Hidden: true}})
	r.stop()
	if r.refresh(); len(sent) != 1 {
		t.Fatalf("%d tokens, want none after the stop", len(sent))
	}
	j := mustJoinOf(t, sent[0])
	if err := admissionOf(room.Peer{}).checkRevocations(j); !errors.Is(err, room.ErrTokenRevoked) || !j.peer.Identity.Hidden {
		t.Errorf("%+v: %v", j.peer, err)
	}
}

func TestALateResumeIsNotBlamedOnTheToken(t *testing.T) {
	if cause := causeForResume(admit.ErrNoSession); strings.Contains(cause, "token") {
		t.Errorf("the log says %q", cause)
	}
}
