// Package participant lets media code of the server, such as a phone call or an encoder's stream, take
// part in a room as a peer. It joins as a client does, from the node that has its socket, so the room's
// admission, rules, events and timeouts apply.
//
// Its component.Kind always runs on that node. If the room's media are there too, as in every spanning
// room, the Kind has the peer's own endpoint. Otherwise it has an endpoint in a private room, and an
// endpoint.Bridge carries the tracks through the tunnel that websockets use.
package participant

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu"
)

// joinLimit bounds one attempt to join.
const joinLimit = 10 * time.Second

// Host has the participants of a node.
type Host struct {
	Rooms  func() room.Service // of all nodes
	Engine *sfu.Engine
	Logger *slog.Logger

	mu      sync.Mutex
	present map[*Participant]bool
	outside map[*string]bool // the activities of those that have no room yet
}

// Options describe a participant.
type Options struct {
	Room     room.ID
	Identity string
	// Peer, in place of Identity, Kind and Profile, names a peer that the backend has added. Metadata become its metadata.
	Peer     string
	Metadata json.RawMessage
	// Kind is LiveKit's, such as "sip" or "ingress".
	Kind string
	// Activity is what a drain calls such participants, such as "phone calls".
	Activity string
	// Profile has the name, the metadata and the attributes.
	Profile livekit.Profile
	// Listens lets it receive the room's audio.
	Listens bool
	// Replaces disconnects a client that has the identity. Otherwise that gives room.ErrPeerConnected.
	Replaces bool
	// Exempt is that of admit.Entry, for a participant that the backend has ordered.
	Exempt bool
	// MovedOut is that of admit.Entry.
	MovedOut int64
	// Packet, if set, takes the data packets of the others. It must not block.
	Packet func(*lkpb.DataPacket)
}

// Join adds a participant to a room that exists. The caller must call Leave. Errors are those of AddPeer
// and Join of package room. After admit.ErrWaiting, the caller retries every few seconds.
func (h *Host) Join(ctx context.Context, o Options) (*Participant, error) {
	ctx, cancel := context.WithTimeout(ctx, joinLimit)
	defer cancel()
	peer, err := h.AddPeer(ctx, o)
	if err != nil {
		return nil, err
	}
	p := newParticipant(h, o, peer.ID)
	if err := p.join(ctx); err != nil {
		return nil, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.present == nil {
		h.present = map[*Participant]bool{}
	}
	h.present[p] = true
	return p, nil
}

// AddPeer is the first step of Join, for a participant that connects in another way. With
// room.ErrPeerConnected it returns that peer.
func (h *Host) AddPeer(ctx context.Context, o Options) (peer room.Peer, err error) {
	if o.Peer != "" {
		return room.Peer{ID: o.Peer}, nil
	}
	if _, err := o.Profile.With("", "", nil); err != nil {
		return peer, &room.InputError{Field: "participant", Expected: fmt.Sprintf("smaller (%v)", err)}
	}
	permission := &lkpb.ParticipantPermission{CanPublish: true, CanPublishData: true, CanSubscribe: o.Listens}
	may := livekit.Permissions(permission)
	cfg := room.PeerConfig{
		Type: room.PeerWebRTC, Issued: admit.EndOfSecond(time.Now().UnixMilli()), Step: admit.Find,
		Invited: true, // no backend request would delete the peer
		Entry:   admit.Entry{Overrides: true, Exempt: o.Exempt, MovedOut: o.MovedOut, Name: o.Profile.Name, Grants: livekit.Further(permission)},
		Permissions: room.Permissions{
			PublishAudio: &may.PublishAudio, PublishVideo: &may.PublishVideo, PublishScreen: &may.PublishScreen, Subscribe: &may.Subscribe, SendMessages: &may.SendMessages,
		},
	}
	if cfg.Identity, err = room.ReadIdentity(o.Identity, livekit.VerifiedAttributes(o.Kind, permission)); err != nil {
		return peer, err
	}
	if !o.Replaces { // the next step would change the connected peer
		if peer, err = h.Rooms().AddPeer(ctx, o.Room, cfg); err == nil && peer.Status == room.Connected {
			return peer, room.ErrPeerConnected
		}
	}
	cfg.Step = admit.Connect
	if peer, err = h.Rooms().AddPeer(ctx, o.Room, cfg); err == nil && peer.Waiting {
		err = admit.ErrWaiting
	}
	return peer, err
}

// CheckH264 refuses a room that takes no H.264. The SFU checks that only for WebRTC clients.
func CheckH264(r room.Room) error {
	if codec := r.Config.VideoCodec; codec != nil && *codec != "h264" {
		return fmt.Errorf("the stream needs H.264, but the room has the videoCodec %s", *codec)
	}
	return nil
}

// Expect counts a participant that has no room yet, such as a caller who enters a PIN, until done is called.
// It returns nil if as many as limit are counted with that activity already.
func (h *Host) Expect(activity string, limit int) (done func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for other := range h.outside {
		if *other == activity {
			limit--
		}
	}
	if limit <= 0 {
		return nil
	}
	if h.outside == nil {
		h.outside = map[*string]bool{}
	}
	h.outside[&activity] = true
	return func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(h.outside, &activity)
	}
}

// Each names the activity of each participant, and its room if it has one. note must not call the Host.
func (h *Host) Each(note func(activity string, id room.ID)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for p := range h.present {
		note(p.options.Activity, p.options.Room)
	}
	for activity := range h.outside {
		note(*activity, "")
	}
}

// Expected is the number of participants that Expect counts.
func (h *Host) Expected() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.outside)
}

// Count is the number of participants.
func (h *Host) Count() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.present) + len(h.outside)
}

func (h *Host) forget(p *Participant) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.present, p)
}
