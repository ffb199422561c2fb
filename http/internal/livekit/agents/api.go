package agents

import (
	"context"
	"maps"
	"time"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/dispatch"
	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// API is livekit.AgentDispatchService.
type API struct {
	Agents     *Service
	Rooms      rooms.Rooms
	AutoCreate bool
}

// Register adds the methods.
func (a API) Register(mux *twirp.Mux[auth.Claims]) {
	twirp.Handle(mux, "livekit.AgentDispatchService/CreateDispatch", twirp.ProjectChange, a.create)
	twirp.Handle(mux, "livekit.AgentDispatchService/ListDispatch", twirp.ProjectRead, a.list)
	twirp.Handle(mux, "livekit.AgentDispatchService/DeleteDispatch", twirp.ProjectChange, a.delete)
}

func (a API) open(ctx context.Context, c auth.Claims, name string, create bool) (room.Room, error) {
	if !c.Video.RoomAdmin || c.Video.Room != name {
		return room.Room{}, twirp.NeedsGrant("roomAdmin for this room")
	}
	if err := rooms.CheckName(name); err != nil {
		return room.Room{}, err
	}
	if create {
		return a.Rooms.Ensure(ctx, c.RoomID(name), &lkpb.CreateRoomRequest{Name: name})
	}
	return a.Rooms.Service.Get(room.WithAttendingPeers(ctx), c.RoomID(name))
}

func (a API) create(ctx context.Context, c auth.Claims, req *lkpb.CreateAgentDispatchRequest) (*lkpb.AgentDispatch, error) {
	if err := rooms.CheckAgents(&lkpb.RoomAgentDispatch{AgentName: req.AgentName, Deployment: req.Deployment, Metadata: req.Metadata, Attributes: req.Attributes}); err != nil {
		return nil, err
	}
	r, err := a.open(ctx, c, req.Room, a.AutoCreate)
	if err != nil {
		return nil, err
	}
	d := &lkpb.AgentDispatch{
		Id: "AD_" + newID(), Room: req.Room, AgentName: req.AgentName, Metadata: req.Metadata, Attributes: req.Attributes, RestartPolicy: req.RestartPolicy,
		Deployment: req.Deployment, State: &lkpb.AgentDispatchState{CreatedAt: time.Now().UnixNano(), Trigger: lkpb.AgentDispatchTrigger_ADT_DISPATCH_API},
	}
	changes := dispatch.Store(d)
	if !makeSpace(r, changes) {
		return nil, twirp.Errorf(twirp.ResourceExhausted, "a room may have %d dispatches that have not ended, with %d bytes in all", rooms.MaxAgents, rooms.MaxAgentBytes)
	}
	return d, a.change(ctx, r.ID, changes)
}

// makeSpace extends the changes that add a dispatch, so that they erase the oldest ended ones until it fits.
func makeSpace(r room.Room, changes dispatch.Changes) bool {
	records := dispatch.Read(r)
	count := len(records.Dispatches)
	fits := func() bool {
		size := roomattr.Size(roomattr.Apply(r.Attributes, changes)) - len(r.Attributes[livekit.MetadataAttribute])
		return count < rooms.MaxAgents && size <= rooms.MaxAgentBytes
	}
	for _, d := range records.Dispatches {
		if fits() {
			return true
		}
		if records.Ended(d.Id) {
			maps.Copy(changes, dispatch.Erase(d))
			count--
		}
	}
	return fits()
}

func (a API) list(ctx context.Context, c auth.Claims, req *lkpb.ListAgentDispatchRequest) (*lkpb.ListAgentDispatchResponse, error) {
	r, err := a.open(ctx, c, req.Room, false)
	return &lkpb.ListAgentDispatchResponse{AgentDispatches: describe(r, req.DispatchId)}, err
}

func (a API) delete(ctx context.Context, c auth.Claims, req *lkpb.DeleteAgentDispatchRequest) (*lkpb.AgentDispatch, error) {
	r, err := a.open(ctx, c, req.Room, false)
	if err != nil {
		return nil, err
	}
	found := describe(r, req.DispatchId)
	if req.DispatchId == "" || len(found) == 0 {
		return nil, twirp.Errorf(twirp.NotFound, "the room has no dispatch with this dispatch_id")
	}
	found[0].State.DeletedAt = time.Now().UnixNano()
	return found[0], a.change(ctx, r.ID, dispatch.Erase(found[0]))
}

func (a API) change(ctx context.Context, id room.ID, changes dispatch.Changes) error {
	defer a.Agents.broadcast(message{Changed: id})
	return a.Agents.write(ctx, id, changes)
}

// describe lists one dispatch with its jobs, or all for an empty id.
func describe(r room.Room, id string) (all []*lkpb.AgentDispatch) {
	records, info := dispatch.Read(r), rooms.Describe(r)
	for _, d := range records.Dispatches {
		if id != "" && d.Id != id {
			continue
		}
		for _, j := range records.Jobs {
			if j.Dispatch == d.Id {
				d.State.Jobs = append(d.State.Jobs, j.Describe(d, info))
			}
		}
		all = append(all, d)
	}
	return all
}
