package ingress

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// maxOfProject leaves room in the table for other projects.
const maxOfProject = sharedrecord.MaxRows / 10

// Register adds the methods. If s is nil, the list is empty and no ingress can be created.
func (s *Service) Register(mux *twirp.Mux[auth.Claims]) {
	if s == nil {
		handle(mux, "ListIngress", twirp.ProjectRead, func(context.Context, auth.Claims, *lkpb.ListIngressRequest) (*lkpb.ListIngressResponse, error) {
			return &lkpb.ListIngressResponse{}, nil
		})
		return
	}
	handle(mux, "CreateIngress", twirp.ProjectChange, s.create)
	handle(mux, "ListIngress", twirp.ProjectRead, s.list)
	handle(mux, "DeleteIngress", twirp.ProjectChange, s.delete)
}

func handle[In, Out proto.Message](mux *twirp.Mux[auth.Claims], method string, rule twirp.Rule, call func(context.Context, auth.Claims, In) (Out, error)) {
	twirp.Handle(mux, "livekit.Ingress/"+method, rule, func(ctx context.Context, c auth.Claims, in In) (out Out, err error) {
		if !c.Video.IngressAdmin {
			return out, twirp.NeedsGrant("ingressAdmin")
		}
		return call(ctx, c, in)
	})
}

func (s *Service) create(ctx context.Context, c auth.Claims, req *lkpb.CreateIngressRequest) (*lkpb.IngressInfo, error) {
	if err := check(req); err != nil {
		return nil, err
	}
	d := definition{
		Key: newKey(), Input: req.InputType, URL: s.options.RTMPURL, Name: req.Name, Room: req.RoomName, Project: c.Caller.Project,
		Identity: req.ParticipantIdentity, ParticipantName: req.ParticipantName, Metadata: req.ParticipantMetadata,
	}
	if d.ID = idOf(d.Key); d.Input == lkpb.IngressInput_WHIP_INPUT {
		d.URL = s.options.WHIPURL + "/" + string(d.roomID())
	}
	if d.URL == "" {
		return nil, twirp.Errorf(twirp.FailedPrecondition, "RTMP is off: set FJ_RTMP_PORT, and restart the node")
	}
	if d.Project != "" && len(s.definitions.Having(d.Project.Prefix())) >= maxOfProject {
		return nil, twirp.Errorf(twirp.ResourceExhausted, "the project has %d ingresses: delete some", maxOfProject)
	}

	err := s.definitions.Write(ctx, d.ID, d)
	if s.options.Keys.Projects.Deleted(d.Project) { // during this request
		s.deleteOrphans(ctx)
	}
	if errors.Is(err, sharedrecord.ErrFull) {
		return nil, twirp.Errorf(twirp.ResourceExhausted, "there are %d ingresses: delete some", sharedrecord.MaxRows)
	}
	return d.describe(stream{}), err
}

func check(req *lkpb.CreateIngressRequest) error {
	_, identity := room.ReadIdentity(req.ParticipantIdentity, nil)
	_, profile := livekit.Profile{}.With(req.ParticipantName, req.ParticipantMetadata, nil)
	switch {
	case req.InputType == lkpb.IngressInput_URL_INPUT:
		return twirp.Errorf(twirp.Unimplemented, "Fjord does not support the input_type URL_INPUT")
	case req.Enabled != nil && !*req.Enabled:
		return twirp.Errorf(twirp.Unimplemented, "Fjord does not support enabled: false, because it has no UpdateIngress")
	case !isDefault(req.Audio.GetSource(), lkpb.TrackSource_MICROPHONE), !isDefault(req.Video.GetSource(), lkpb.TrackSource_CAMERA):
		return twirp.Errorf(twirp.Unimplemented, "Fjord supports only the audio.source MICROPHONE and the video.source CAMERA")
	case req.ParticipantIdentity == "":
		return twirp.Errorf(twirp.InvalidArgument, "participant_identity is missing")
	case len(req.Name) > livekit.MaxName:
		return twirp.Errorf(twirp.InvalidArgument, "name may have %d bytes", livekit.MaxName)
	case identity != nil || profile != nil:
		return twirp.Errorf(twirp.InvalidArgument, "the participant's %v", cmp.Or(identity, profile))
	}
	return rooms.CheckName(req.RoomName)
}

func isDefault(source, usual lkpb.TrackSource) bool {
	return source == lkpb.TrackSource_UNKNOWN || source == usual
}

// find also fetches the ingress's stream.
func (s *Service) find(ctx context.Context, caller project.Caller, id string) (definition, error) {
	d, found, silent := s.definitions.Find(ctx, id)
	switch {
	case found && caller.Reaches(string(d.roomID())):
		s.streams.Fetch(ctx, sharedrecord.Selection{ID: id})
		return d, nil
	case len(silent) > 0:
		return d, twirp.Errorf(twirp.Unavailable, "no node that responds has the ingress, and %s does not respond", silent[0])
	}
	return d, twirp.Errorf(twirp.NotFound, "ingress does not exist")
}

// list ignores the room beside an id, as LiveKit does.
func (s *Service) list(ctx context.Context, c auth.Claims, req *lkpb.ListIngressRequest) (*lkpb.ListIngressResponse, error) {
	if req.IngressId != "" {
		d, err := s.find(ctx, c.Caller, req.IngressId)
		if err != nil {
			return nil, err
		}
		return &lkpb.ListIngressResponse{Items: []*lkpb.IngressInfo{s.describeFor(c, d)}}, nil
	}
	response := &lkpb.ListIngressResponse{}
	for _, d := range s.definitionsOf(ctx, c, req.RoomName) {
		response.Items = append(response.Items, s.describeFor(c, d))
	}
	return response, nil
}

func (s *Service) describeFor(c auth.Claims, d definition) *lkpb.IngressInfo {
	if c.Caller.ReadOnly {
		d.Key = ""
	}
	d.Room = c.RoomName(d.roomID(), d.Room)
	return d.describe(s.latest(d.ID))
}

// definitionsOf returns the caller's ingresses of a room, or of all its rooms for "", sorted by id.
func (s *Service) definitionsOf(ctx context.Context, c auth.Claims, roomName string) (found []definition) {
	id, term := c.RoomID(roomName), cmp.Or(roomName, c.Caller.Project.Prefix())
	if roomName != "" && project.Of(id) != "" {
		term = string(id)
	}

	if term == "" {
		found = s.definitions.List(ctx)
	} else {
		s.definitions.RefreshHaving(ctx, term)
		found = s.definitions.Having(term)
		slices.SortFunc(found, func(a, b definition) int { return cmp.Compare(a.ID, b.ID) })
	}
	return slices.DeleteFunc(found, func(d definition) bool {
		own := d.roomID()
		return !c.Caller.Reaches(string(own)) || roomName != "" && own != id
	})
}

// delete succeeds also if the encoder's room does not respond. The encoder's own node then disconnects it.
func (s *Service) delete(ctx context.Context, c auth.Claims, req *lkpb.DeleteIngressRequest) (*lkpb.IngressInfo, error) {
	d, err := s.find(ctx, c.Caller, req.IngressId)
	isForeign := err != nil && d.ID != ""
	if isForeign {
		return nil, err
	}

	err = cmp.Or(s.definitions.Delete(ctx, req.IngressId), err)
	if err != nil {
		return nil, err
	}
	last := s.latest(d.ID)
	if last.runs() {
		s.disconnect(ctx, last)
	}
	info := d.describe(last)
	info.State.Status = lkpb.IngressState_ENDPOINT_INACTIVE
	return info, nil
}
