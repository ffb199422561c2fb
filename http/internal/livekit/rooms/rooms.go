// Package rooms finds, creates and describes Fjord's rooms in LiveKit's terms.
package rooms

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"math"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/fjord-media/fjord/http/internal/ensure"
	"github.com/fjord-media/fjord/internal/base/jsonvalue"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// AgentsAttribute has the agents that a room's creation has requested, as JSON of []*lkpb.RoomAgentDispatch.
const AgentsAttribute = "livekit.agents"

const (
	emptyTimeout     = 300 // seconds
	departureTimeout = 20  // seconds
	peerTimeout      = 30  // seconds for which a disconnected peer is kept
)

// CheckName returns a *room.InputError for a name that no room can have.
func CheckName(name string) error {
	if name == "" || len(name) > livekit.MaxName || !utf8.ValidString(name) {
		return &room.InputError{Field: "room", Expected: fmt.Sprintf("a name of 1 to %d bytes", livekit.MaxName)}
	}
	return nil
}

// CheckMetadata returns a *room.InputError for metadata that no room can have.
func CheckMetadata(text string) error {
	if len(text) > livekit.MaxRoomMetadata {
		return &room.InputError{Field: "metadata", Expected: fmt.Sprintf("a text of at most %d bytes", livekit.MaxRoomMetadata)}
	}
	return nil
}

// Defaults apply to a room whose creation has 0 for them. A zero value is LiveKit's default.
type Defaults struct {
	MaxParticipants int
	EmptyTimeout    time.Duration // rounded up to seconds
}

// Rooms adds LiveKit's way of creating rooms to a Service.
type Rooms struct {
	Service  room.Service
	Defaults Defaults
	// Persistent is that of the rooms which it creates.
	Persistent bool
	// Recreates gives the rooms which it creates RecreatedAttribute.
	Recreates bool
	// Check, if set, may refuse a creation.
	Check func(context.Context) error
	// Egress starts the egresses of the rooms which it creates; nil: CheckEgress refuses them.
	Egress Egress
}

// Ensure returns the room with an id, and creates it under the request's name if there is none. An existing room
// stays as it is, and may lack its disconnected peers. Errors are those of package room, or an *EgressError. The request has passed CheckEgress.
func (r Rooms) Ensure(ctx context.Context, id room.ID, req *lkpb.CreateRoomRequest) (room.Room, error) {
	cfg := r.configOf(id, req)
	cfg.Persistent = r.Persistent
	if err := cmp.Or(CheckName(req.GetName()), CheckMetadata(req.GetMetadata()), CheckAgents(req.GetAgents()...), cfg.CheckLimits()); err != nil {
		return room.Room{}, err
	}
	get := func(ctx context.Context) (room.Room, error) {
		return r.Service.Get(room.WithAttendingPeers(ctx), cfg.RoomID)
	}
	creation := ensure.Creation{Config: cfg, Check: r.Check}
	if req.GetEgress() != nil {
		return r.ensureWithEgress(ctx, creation, req, get)
	}
	return ensure.Room(ctx, r.Service, creation, get)
}

// keepTime is how long a room that a join has created is stored after a backend has changed it.
const keepTime = 24 * time.Hour

// Keep makes a room persistent that a client has created and that a backend now changes.
func (r Rooms) Keep(ctx context.Context, changed room.Room) error {
	if !r.Persistent || changed.Config.Persistent || changed.Attributes[livekit.RoomAttribute] == "" {
		return nil
	}
	return r.Service.Moderate(ctx, changed.ID, room.Retain{Until: time.Now().Add(keepTime)})
}

func (r Rooms) configOf(id room.ID, req *lkpb.CreateRoomRequest) room.Config {
	now := time.Now()
	fixed := &lkpb.Room{
		Sid: "RM_" + rand.Text()[:12], Name: req.GetName(), CreationTime: now.Unix(), CreationTimeMs: now.UnixMilli(),
		MaxParticipants:  cmp.Or(req.GetMaxParticipants(), uint32(r.Defaults.MaxParticipants)),
		EmptyTimeout:     cmp.Or(req.GetEmptyTimeout(), uint32(math.Ceil(r.Defaults.EmptyTimeout.Seconds())), emptyTimeout),
		DepartureTimeout: cmp.Or(req.GetDepartureTimeout(), departureTimeout),
	}
	attributes := map[string]string{
		livekit.RoomAttribute: encode(fixed), livekit.MetadataAttribute: req.GetMetadata(),
		roomattr.DepartureTimeout: strconv.Itoa(toInt(fixed.DepartureTimeout)), roomattr.Auxiliary: livekit.Auxiliary,
	}
	if req.GetDepartureTimeout() == 0 {
		attributes[roomattr.DefaultDeparture] = strconv.Itoa(departureTimeout)
	}
	if req.GetEmptyTimeout() == 0 && r.Defaults.EmptyTimeout == 0 {
		attributes[roomattr.DefaultPeerless] = strconv.Itoa(emptyTimeout)
	}
	if r.Recreates {
		attributes[RecreatedAttribute] = "true"
	}
	if len(req.GetAgents()) > 0 {
		attributes[AgentsAttribute] = encode(req.GetAgents())
	}
	cfg := room.Config{
		RoomID: id, PeerlessPurgeTimeout: new(toInt(fixed.EmptyTimeout)), PeerDisconnectedTimeout: new(peerTimeout),
		Attributes: roomattr.Encode(roomattr.Apply(nil, attributes)), Dialect: livekit.Dialect,
	}
	if fixed.MaxParticipants > 0 {
		cfg.MaxPeers = new(toInt(fixed.MaxParticipants))
	}
	return cfg
}

func toInt(n uint32) int { return int(min(n, math.MaxInt32)) }

func encode(message any) string {
	text, _ := jsonvalue.Encode(message) // only strings and integers
	return string(text)
}
