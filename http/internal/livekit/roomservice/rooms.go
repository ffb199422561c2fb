// Package roomservice adapts LiveKit's RoomService to the operations of package room.
package roomservice

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const (
	prefix = "livekit.RoomService/"
	// maxLookups is the number of names above which ListRooms reads all rooms.
	maxLookups = 4
)

// Options configure the methods.
type Options struct {
	// RemoteUnmute lets MutePublishedTrack unmute the track of a LiveKit client.
	RemoteUnmute bool
	// Deletions takes the revocations of those who have left.
	Deletions *admit.Deletions
}

type service struct {
	rooms.Rooms
	options Options
}

// Register adds the methods to a mux.
func Register(mux *twirp.Mux[auth.Claims], all rooms.Rooms, o Options) {
	s := service{Rooms: all, options: o}
	twirp.Handle(mux, prefix+"CreateRoom", twirp.ProjectChange, s.createRoom)
	twirp.Handle(mux, prefix+"DeleteRoom", twirp.ProjectChange, s.deleteRoom)
	twirp.Handle(mux, prefix+"ListRooms", twirp.ProjectRead, s.listRooms)
	handleAdmin(mux, "UpdateRoomMetadata", twirp.ProjectChange, s.updateMetadata)
	handleAdmin(mux, "ListParticipants", twirp.ProjectRead, s.listParticipants)
	handleAdmin(mux, "GetParticipant", twirp.ProjectRead, s.getParticipant)
	handleAdmin(mux, "RemoveParticipant", twirp.ProjectChange, s.removeParticipant)
	handleAdmin(mux, "UpdateParticipant", twirp.ProjectChange, s.updateParticipant)
	handleAdmin(mux, "MutePublishedTrack", twirp.ProjectChange, s.muteTrack)
	handleAdmin(mux, "UpdateSubscriptions", twirp.ProjectChange, s.updateSubscriptions)
	handleAdmin(mux, "SendData", twirp.ProjectChange, s.sendData)
}

type aboutRoom interface {
	proto.Message
	GetRoom() string
}

// handleAdmin adds a method that needs the grant roomAdmin for the room of its request.
func handleAdmin[In aboutRoom, Out proto.Message](mux *twirp.Mux[auth.Claims], name string, rule twirp.Rule, call func(context.Context, room.ID, In) (Out, error)) {
	twirp.Handle(mux, prefix+name, rule, func(ctx context.Context, c auth.Claims, in In) (out Out, err error) {
		if !c.Video.RoomAdmin || c.Video.Room != in.GetRoom() {
			return out, lacks("roomAdmin for this room")
		}
		return call(ctx, c.RoomID(in.GetRoom()), in)
	})
}

func lacks(grant string) error {
	return twirp.Errorf(twirp.Unauthenticated, "permissions denied: the token lacks the grant %s", grant)
}

func (s service) createRoom(ctx context.Context, c auth.Claims, req *lkpb.CreateRoomRequest) (*lkpb.Room, error) {
	if !c.Video.RoomCreate {
		return nil, lacks("roomCreate")
	}
	if err := s.CheckEgress(req); err != nil {
		return nil, err
	}
	r, err := s.Ensure(ctx, c.RoomID(req.Name), req)
	return rooms.Describe(r), err
}

func (s service) deleteRoom(ctx context.Context, c auth.Claims, req *lkpb.DeleteRoomRequest) (*emptypb.Empty, error) {
	if !c.Video.RoomCreate {
		return nil, lacks("roomCreate")
	}
	return &emptypb.Empty{}, s.Service.Delete(ctx, c.RoomID(req.Room))
}

func (s service) listRooms(ctx context.Context, c auth.Claims, req *lkpb.ListRoomsRequest) (*lkpb.ListRoomsResponse, error) {
	if !c.Video.RoomList {
		return nil, lacks("roomList")
	}
	ids := map[room.ID]bool{}
	for _, name := range req.Names {
		ids[c.RoomID(name)] = true
	}
	found, err := s.read(ctx, ids)
	slices.SortFunc(found, func(a, b room.Room) int { return cmp.Compare(a.ID, b.ID) }) // the same at every node
	response := &lkpb.ListRoomsResponse{}
	for _, r := range found {
		if c.Caller.Reaches(string(r.ID)) {
			info := rooms.Describe(r)
			info.Name = c.RoomName(r.ID, info.Name)
			response.Rooms = append(response.Rooms, info)
		}
	}
	return response, err
}

// read returns the rooms with the ids, or without ids all.
func (s service) read(ctx context.Context, ids map[room.ID]bool) (found []room.Room, err error) {
	if len(ids) == 0 || len(ids) > maxLookups {
		found, err = s.Service.List(ctx)
		return slices.DeleteFunc(found, func(r room.Room) bool { return len(ids) > 0 && !ids[r.ID] }), err
	}
	for id := range ids {
		if r, err := s.Service.Get(room.WithAttendingPeers(ctx), id); err == nil {
			found = append(found, r)
		} else if !errors.Is(err, room.ErrNotFound) {
			return nil, err
		}
	}
	return found, nil
}

func (s service) updateMetadata(ctx context.Context, id room.ID, req *lkpb.UpdateRoomMetadataRequest) (*lkpb.Room, error) {
	if err := rooms.CheckMetadata(req.Metadata); err != nil {
		return nil, err
	}
	r, err := s.Service.Get(room.WithAttendingPeers(ctx), id)
	if err == nil {
		err = s.Keep(ctx, r) // first, so that a change which cannot be stored has no effect
	}
	if err == nil {
		err = s.do(ctx, id, room.SetAttributes{Changes: map[string]string{livekit.MetadataAttribute: req.Metadata}})
	}
	info := rooms.Describe(r)
	info.Metadata = req.Metadata
	return info, err
}

func (s service) do(ctx context.Context, id room.ID, action room.Action) error {
	return s.Service.Moderate(ctx, id, action)
}
