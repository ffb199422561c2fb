package egress

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// requestOfRoom reads the egress of a new room, under that room's name.
func requestOfRoom(req *lkpb.CreateRoomRequest) (request, error) {
	e := proto.CloneOf(req.Egress)
	switch {
	case e.RoomEgress != nil && e.Room != nil:
		return request{}, twirp.Errorf(twirp.InvalidArgument, "egress may have only one of room and room_egress")
	case e.RoomEgress != nil:
		e.RoomEgress.RoomName = req.Name
		return translate(e.RoomEgress)
	}
	e.Room.RoomName = req.Name
	return readRequest(e.Room), nil
}

func hasComposite(e *lkpb.RoomEgress) bool { return e.Room != nil || e.RoomEgress != nil }

// Check implements rooms.Egress.
func (a API) Check(req *lkpb.CreateRoomRequest) error {
	if a.Tracker == nil {
		return twirp.Errorf(twirp.Unimplemented, "this server has no Egress service")
	}

	requests := examplesOfPolicy(req)
	if hasComposite(req.Egress) {
		r, err := requestOfRoom(req)
		if err != nil {
			return err
		}
		if r.source != nil && slices.ContainsFunc(r.source.Rules, func(rule component.TrackRule) bool { return rule.SID != "" }) {
			return twirp.Errorf(twirp.InvalidArgument, "room_egress cannot name a track, because a new room has none")
		}
		requests = append(requests, r)
	}

	for _, r := range requests {
		if err := r.check(); err != nil {
			return err
		}
		if _, _, err := r.plan("RM_check", nil); err != nil {
			return err
		}
	}
	return nil
}

// StartWithRoom implements rooms.Egress.
func (a API) StartWithRoom(ctx context.Context, of project.ID, roomSID string, req *lkpb.CreateRoomRequest) error {
	failure := a.storePolicy(ctx, of, roomSID, req)
	if !hasComposite(req.Egress) {
		return failure
	}

	r, err := requestOfRoom(req)
	if err != nil {
		return err
	}
	r.project = of
	own, err := a.hooksOf(ctx, r)
	return cmp.Or(failure, a.startUnattended(ctx, r, record{Hooks: own}, roomSID, func(first record, configs []room.ComponentConfig) error {
		if err != nil {
			return err
		}
		return a.launchInNewRoom(ctx, r, roomSID, first, configs)
	}))
}

// launcher starts an egress that has been planned.
type launcher func(first record, configs []room.ComponentConfig) error

// startUnattended starts an egress for which no application may be waiting, so the list, the webhooks
// and the log have its failure. Its record has the Hooks and the Subject of base.
func (a API) startUnattended(ctx context.Context, r request, base record, roomSID string, launch launcher) error {
	first, failure := a.launchApart(ctx, r, base, roomSID, launch)
	if failure == nil || (first.Subject != "" && errors.Is(failure, room.ErrNotFound)) { // a room that has ended lacks nothing
		return nil
	}

	a.reportFailure(ctx, first, failure)
	return failure
}

func (a API) reportFailure(ctx context.Context, first record, failure error) {
	a.Tracker.options.Records.Logger.ErrorContext(ctx, "Cannot start the egress of a room's configuration", "room_id", first.Room, "egress_id", first.Egress, "reason", failure)
	if !errors.Is(failure, room.ErrUnreachable) && ctx.Err() == nil { // after a timeout it may run, and the sweep ends it if it does not
		first = first.failed(failure, time.Now())
	}
	a.Tracker.tell(first, time.Now())
	a.Tracker.Flush(ctx)
}

// unplanned is the record of a request that has no components.
func (r request) unplanned(roomSID string, hooks []hook) record {
	info := r.newInfo(roomSID, time.Now())
	encoded, _ := proto.Marshal(info) // its texts have come from protobuf
	outputs := map[string]output{room.ComponentRecording: {Stage: component.Starting, Updated: info.StartedAt}}
	return record{Egress: info.EgressId, Room: r.roomID(), Info: encoded, Hooks: hooks, Outputs: outputs}
}

// WasStopped implements rooms.Egress. Only the latest egress counts, because an earlier one may be of an earlier meeting.
func (a API) WasStopped(id room.ID, req *lkpb.CreateRoomRequest) (stopped bool) {
	if !hasComposite(req.Egress) {
		return false
	}
	r, err := requestOfRoom(req)
	if err != nil {
		return false
	}

	wanted, latest := &lkpb.EgressInfo{}, int64(0)
	repeatRequest(wanted, r.original)
	for _, known := range a.Tracker.records.Local(sharedrecord.Selection{Group: string(id)}) {
		info := &lkpb.EgressInfo{}
		isSame := proto.Unmarshal(known.Info, info) == nil && proto.Equal(&lkpb.EgressInfo{Request: info.Request}, wanted)
		if isSame && info.StartedAt > latest {
			latest, stopped = info.StartedAt, known.Stopped != 0
		}
	}
	return stopped
}

func (r record) failed(cause error, now time.Time) record {
	for kind := range r.Outputs {
		r = r.with(kind, output{Stage: component.Ended, Updated: now.UnixNano(), Left: now.UnixNano(), Error: textOf(cause)})
	}
	return r
}

// readRoom returns room.ErrNotFound also if another room has taken the name.
func (a API) readRoom(ctx context.Context, id room.ID, sid string) (room.Room, error) {
	in, err := a.Rooms.Service.Get(room.WithAttendingPeers(ctx), id)
	if err == nil && livekit.Room(string(in.ID), in.Attributes).Sid != sid {
		err = room.ErrNotFound
	}
	return in, err
}

func (a API) launchInNewRoom(ctx context.Context, r request, roomSID string, first record, configs []room.ComponentConfig) error {
	in, err := a.readRoom(ctx, first.Room, roomSID)
	if err != nil {
		return err
	}

	_, err = a.launch(ctx, in, r, first, configs) // the components report their problems
	return err
}
