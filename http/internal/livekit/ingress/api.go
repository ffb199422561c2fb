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
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// Register adds the methods. If s is nil, the list is empty and no ingress can be created.
func (s *Service) Register(mux *twirp.Mux[auth.Claims]) {
	if s == nil {
		handle(mux, "ListIngress", func(context.Context, *lkpb.ListIngressRequest) (*lkpb.ListIngressResponse, error) {
			return &lkpb.ListIngressResponse{}, nil
		})
		return
	}
	handle(mux, "CreateIngress", s.create)
	handle(mux, "ListIngress", s.list)
	handle(mux, "DeleteIngress", s.delete)
}

func handle[In, Out proto.Message](mux *twirp.Mux[auth.Claims], method string, call func(context.Context, In) (Out, error)) {
	twirp.Handle(mux, "livekit.Ingress/"+method, func(ctx context.Context, c auth.Claims, in In) (out Out, err error) {
		if !c.Video.IngressAdmin {
			return out, twirp.NeedsGrant("ingressAdmin")
		}
		return call(ctx, in)
	})
}

func (s *Service) create(ctx context.Context, req *lkpb.CreateIngressRequest) (*lkpb.IngressInfo, error) {
	if err := check(req); err != nil {
		return nil, err
	}
	d := definition{
		Key: newKey(), Input: req.InputType, URL: s.options.RTMPURL, Name: req.Name, Room: req.RoomName,
		Identity: req.ParticipantIdentity, ParticipantName: req.ParticipantName, Metadata: req.ParticipantMetadata,
	}
	if d.ID = idOf(d.Key); d.Input == lkpb.IngressInput_WHIP_INPUT {
		d.URL = s.options.WHIPURL + "/" + string(rooms.ID(d.Room))
	}
	if d.URL == "" {
		return nil, twirp.Errorf(twirp.FailedPrecondition, "RTMP is off: set FJ_RTMP_PORT, and restart the node")
	}
	err := s.definitions.Write(ctx, d.ID, d)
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
func (s *Service) find(ctx context.Context, id string) (definition, error) {
	d, found, silent := s.definitions.Find(ctx, id)
	switch {
	case found:
		s.streams.Fetch(ctx, sharedrecord.Selection{ID: id})
		return d, nil
	case len(silent) > 0:
		return d, twirp.Errorf(twirp.Unavailable, "no node that responds has the ingress, and %s does not respond", silent[0])
	}
	return d, twirp.Errorf(twirp.NotFound, "ingress does not exist")
}

// list ignores the room beside an id, as LiveKit does.
func (s *Service) list(ctx context.Context, req *lkpb.ListIngressRequest) (*lkpb.ListIngressResponse, error) {
	if req.IngressId != "" {
		d, err := s.find(ctx, req.IngressId)
		if err != nil {
			return nil, err
		}
		return &lkpb.ListIngressResponse{Items: []*lkpb.IngressInfo{d.describe(s.latest(d.ID))}}, nil
	}
	response := &lkpb.ListIngressResponse{}
	for _, d := range s.definitionsOf(ctx, req.RoomName) {
		response.Items = append(response.Items, d.describe(s.latest(d.ID)))
	}
	return response, nil
}

// definitionsOf returns the ingresses of a room, or of all rooms for "", sorted by id.
func (s *Service) definitionsOf(ctx context.Context, roomName string) []definition {
	if roomName == "" {
		return s.definitions.List(ctx)
	}
	s.definitions.RefreshHaving(ctx, roomName)
	found := s.definitions.Having(roomName)
	slices.SortFunc(found, func(a, b definition) int { return cmp.Compare(a.ID, b.ID) })
	return found
}

// delete succeeds also if the encoder's room does not respond. The encoder's own node then disconnects it.
func (s *Service) delete(ctx context.Context, req *lkpb.DeleteIngressRequest) (*lkpb.IngressInfo, error) {
	d, err := s.find(ctx, req.IngressId)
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
