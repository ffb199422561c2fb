package roomservice

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const (
	// messageTopic marks data that are one of Fjord's messages, which all kinds of clients receive.
	messageTopic = "fjord.message"
	// maxPacket is the largest message that the data channels of all SDKs accept.
	maxPacket = 65535
)

func (s service) sendData(ctx context.Context, id room.ID, req *lkpb.SendDataRequest) (*emptypb.Empty, error) {
	if req.GetTopic() == messageTopic {
		return &emptypb.Empty{}, s.sendMessage(ctx, id, req)
	}
	to := req.DestinationIdentities
	if len(req.DestinationSids) > 0 {
		peers, err := s.receivers(ctx, id, req)
		if len(peers) == 0 { // an empty list would mean everybody
			return &emptypb.Empty{}, err
		}
		to = nil
		for _, p := range peers {
			to = append(to, p.Name())
		}
	}
	packet, err := proto.Marshal(&lkpb.DataPacket{
		Kind: req.Kind, DestinationIdentities: to, Value: &lkpb.DataPacket_User{User: &lkpb.UserPacket{Payload: req.Data, Topic: req.Topic}},
	})
	if err != nil || len(packet) > maxPacket {
		return nil, twirp.Errorf(twirp.InvalidArgument, "the data, topic and destinations may have %d bytes together, got %d", maxPacket, len(packet))
	}
	return &emptypb.Empty{}, s.do(ctx, id, room.SendPacket{To: to, Reliable: req.Kind != lkpb.DataPacket_LOSSY, Payload: packet})
}

// receivers are the connected peers that a request names.
func (s service) receivers(ctx context.Context, id room.ID, req *lkpb.SendDataRequest) ([]rooms.Participant, error) {
	r, err := s.Service.Get(room.WithAttendingPeers(ctx), id)
	return slices.DeleteFunc(slices.Collect(rooms.Participants(r)), func(p rooms.Participant) bool {
		return p.Peer == nil || !slices.Contains(req.DestinationIdentities, p.Name()) && !slices.Contains(req.DestinationSids, p.Participant().Sid)
	}), err
}

func (s service) sendMessage(ctx context.Context, id room.ID, req *lkpb.SendDataRequest) error {
	if len(req.Data) > room.MaxMessage || !json.Valid(req.Data) || !utf8.Valid(req.Data) {
		return twirp.Errorf(twirp.InvalidArgument, "data with the topic %s must be JSON of at most %d bytes", messageTopic, room.MaxMessage)
	}
	if len(req.DestinationIdentities)+len(req.DestinationSids) == 0 {
		return s.do(ctx, id, room.SendMessage{Message: req.Data})
	}
	peers, err := s.receivers(ctx, id, req)
	for _, p := range peers {
		if failure := s.do(ctx, id, room.SendMessage{Peer: p.ID, Message: req.Data}); twirp.CodeOf(failure) != twirp.NotFound { // else it has just left
			err = errors.Join(err, failure)
		}
	}
	return err
}
