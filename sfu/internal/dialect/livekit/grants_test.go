package livekit

import (
	"bytes"
	"encoding/json"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/rules/grant"
	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
)

func (c *client) call() *call { return c.Session.Client.(*call) }

// forwards returns what the room gets of a data packet.
func (c *client) forwards(user *lkpb.UserPacket) []dialect.Packet {
	before := len(c.Session.Packets())
	packet, _ := proto.Marshal(&lkpb.DataPacket{Value: &lkpb.DataPacket_User{User: user}})
	c.call().data.receive(lossyLabel, packet)
	return c.Session.Packets()[before:]
}

func TestDataFollowsThePermission(t *testing.T) {
	c := newClient(t, everything())
	if got := c.forwards(&lkpb.UserPacket{DestinationSids: []string{"PA_gone"}}); len(got) != 0 {
		t.Errorf("a packet for a participant that has left goes to all: %v", got)
	}
	if got := c.forwards(&lkpb.UserPacket{}); len(got) != 1 {
		t.Fatalf("with the permission: %v", got)
	}
	c.room(dialect.PermissionsChanged{})
	if got := c.forwards(&lkpb.UserPacket{}); len(got) != 0 {
		t.Errorf("without the permission: %v", got)
	}
}

// The signaling node signs a refresh token for each profile.
func TestBackendsRestrictionReachesTheRefreshToken(t *testing.T) {
	c, restricted := newClient(t, everything()), everything()
	var latest *lk.Profile
	c.socket.Attach(func(frame []byte) {
		if out, _ := lk.DecodeOutbound(frame); out.Profile != nil {
			latest = out.Profile
		}
	})
	c.frame(lk.EncodeHello(lk.Hello{Profile: c.hello.Profile, Permission: everything(), Continues: true}))
	restricted.CanUpdateMetadata = false
	c.room(dialect.PermissionsChanged{Permissions: c.call().self.Permissions, Grants: lk.Further(restricted)})
	if latest == nil || !proto.Equal(latest.Permission, restricted) {
		t.Errorf("%+v", latest)
	}
}

func TestHiddenParticipantIsNeitherCountedNorNamed(t *testing.T) {
	c := newClient(t, everything())
	c.room(dialect.EndpointUpdated{Endpoint: dialect.EndpointInfo{ID: me, Identity: dialect.Identity{Subject: "ana", Hidden: true}}})
	var packet lkpb.DataPacket
	if err := proto.Unmarshal(c.forwards(&lkpb.UserPacket{})[0].Payload, &packet); err != nil || packet.ParticipantIdentity+packet.ParticipantSid != "" {
		t.Errorf("%v, %v", &packet, err)
	}
	if count := c.call().roster.describeRoom().NumParticipants; count != 0 {
		t.Errorf("%d participants", count)
	}
}

func TestPublisherChoosesItsAudience(t *testing.T) {
	c, track := newClient(t, everything()), &publication{Info: &lkpb.TrackInfo{Sid: "TR_a"}}
	c.say(`subscription_permission {
		track_permissions {participant_identity: "ana" all_tracks: true}
		track_permissions {participant_identity: "ben" track_sids: "TR_a"}
		track_permissions {participant_identity: "cleo" track_sids: "TR_b"}}`)
	if got := c.call().publications.audience(track); got == nil || !slices.Equal(got.Names, []string{"ana", "ben"}) {
		t.Errorf("%+v", got)
	}
	c.say(`subscription_permission {all_participants: true}`)
	if got := c.call().publications.audience(track); got != nil {
		t.Errorf("%+v, want no restriction", got)
	}
}

func TestRecordOutranksTheTokenAndCommands(t *testing.T) {
	c, five := newClient(t, everything()), lk.Permissions(everything())
	c.room(dialect.PermissionsChanged{Permissions: five, Grants: grant.Known | grant.Default&^grant.Microphone})
	c.room(dialect.Packet{Control: true, Payload: lk.Command{Update: &lkpb.UpdateParticipantRequest{Permission: everything()}}.Encode()})
	if may := c.call().self.Profile.Permission; lk.MayPublish(may, lkpb.TrackSource_MICROPHONE) || may.GetCanUpdateMetadata() {
		t.Error(may)
	}
}

func TestMoveKeepsTheGrants(t *testing.T) {
	may := &lkpb.ParticipantPermission{CanPublish: true, CanPublishSources: []lkpb.TrackSource{lkpb.TrackSource_SCREEN_SHARE_AUDIO}, Recorder: true}
	from, to := newClient(t, may), newClient(t, everything())
	snapshot, _ := json.Marshal(from.call().move.Snapshot())
	report, _ := json.Marshal(from.call().move.Report())
	if !bytes.Contains(snapshot, []byte(`"Recorder":true`)) {
		t.Errorf("%s", snapshot)
	}
	if err := to.call().move.Continue(report, false); err != nil {
		t.Fatal(err)
	}
	if to.room(dialect.PermissionsChanged{Permissions: lk.Permissions(may)}); !proto.Equal(to.call().self.Profile.Permission, may) {
		t.Errorf("%v after %s", to.call().self.Profile.Permission, report)
	}
}

func TestPublisherRemainsOneUntilItLosesThePermission(t *testing.T) {
	c := newClient(t, everything())
	expect := func(step string, want bool) {
		t.Helper()
		if c.call().self.describe().IsPublisher != want || (c.call().roster.describeRoom().NumPublishers == 1) != want {
			t.Errorf("%s: want %t", step, want)
		}
	}
	c.say(`add_track {source: MICROPHONE}`)
	c.offer("a", "sendonly opus")
	expect("without a media connection", false)
	c.call().Connection(connection.Ready{})
	expect("with a track", true)
	c.offer("a", "inactive opus")
	expect("after the track", true)
	c.room(dialect.PermissionsChanged{})
	expect("without the permission", false)
}

func TestSourceMustFitItsTrack(t *testing.T) {
	for fields, want := range map[string]int{
		"type: VIDEO source: MICROPHONE": 0, "type: VIDEO source: SCREEN_SHARE_AUDIO": 0, "type: AUDIO source: CAMERA": 0, "type: AUDIO source: SCREEN_SHARE": 0,
		"type: VIDEO source: CAMERA": 1, "type: AUDIO source: MICROPHONE": 1, "type: VIDEO": 1,
	} {
		c := newClient(t, everything())
		c.say("add_track {%s}", fields)
		if got := len(c.call().publications.Tracks); got != want {
			t.Errorf("%s: %d tracks", fields, got)
		}
	}
}

func TestClientCannotSetTheServersMetadata(t *testing.T) {
	packet := &lkpb.DataPacket{Metadata: map[string][]byte{"a": nil}}
	if err := sign(packet, &lkpb.ParticipantInfo{Permission: everything()}, true); err != nil || packet.Metadata != nil {
		t.Error(packet, err)
	}
}
