package roomactor

import (
	"cmp"
	"log/slog"

	"github.com/fjord-media/fjord/internal/component/agent"
	"github.com/fjord-media/fjord/internal/component/endpoint"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/sfu"
)

// AdaptSFU makes a Media of a node's engine.
func AdaptSFU(engine *sfu.Engine, logger *slog.Logger) Media { return sfuMedia{engine, logger} }

type sfuMedia struct {
	engine *sfu.Engine
	logger *slog.Logger
}

// NewRoom implements Media.
func (m sfuMedia) NewRoom(o MediaRoomOptions) (MediaRoom, error) {
	r, err := m.engine.NewRoom(sfu.RoomOptions{
		ID: string(o.ID), VideoCodec: o.VideoCodec, Forwarded: o.Forwarded, Crashed: o.Crashed, Logger: m.logger,
		Events: func(e sfu.Event) {
			if event, ok := fromSFU(e); ok {
				o.Events(event)
			}
		},
	})
	if err != nil {
		return nil, err
	}
	return sfuRoom{r, m.logger}, nil
}

type sfuRoom struct {
	*sfu.Room
	logger *slog.Logger
}

// AddPeer implements MediaRoom.
func (r sfuRoom) AddPeer(o MediaPeerOptions) (MediaPeer, error) {
	if o.AgentRate != 0 || o.Dialect == endpoint.Dialect {
		log := cmp.Or(r.logger, slog.New(slog.DiscardHandler)).With("room_id", r.ID())
		if o.AgentRate == 0 {
			return endpoint.New(r.Room, o.ID, o.local, log.With("peer_id", o.ID)), nil
		}
		return agent.New(r.Room, agent.Options{ID: o.ID, SampleRate: o.AgentRate, Dialect: o.Dialect, Metadata: o.Metadata, Logger: log}), nil
	}
	options := sfu.PeerOptions{ID: o.ID, Simulcast: o.Simulcast, Metadata: o.Metadata, Standbys: o.Standbys, Arriving: o.Arriving}
	options.Dialect = o.Dialect
	options.ClientAddr, options.Entered = o.ClientAddr, o.Entered
	options.Checkpoints, options.Checkpoint = o.Checkpoints, o.Checkpoint
	for _, t := range o.Former {
		options.Former = append(options.Former, sfu.TrackInfo{ID: t.ID, Kind: sfu.Kind(t.Type), Metadata: t.Metadata, MutedBy: sfu.MutedBy(t.MutedBy)})
	}
	if o.OneOffer != nil {
		options.OneOffer = &sfu.OneOffer{Takes: o.OneOffer.Takes, Lost: o.OneOffer.Lost}
	}
	p, err := r.Room.AddPeer(options)
	if err != nil {
		return nil, err
	}
	return p, nil
}

// fromSFU translates an event; it reports false for one that rooms need not
// know.
func fromSFU(e sfu.Event) (MediaEvent, bool) {
	switch e := e.(type) {
	case sfu.TrackAdded:
		return MediaEvent{Kind: MediaTrackAdded, Endpoint: e.Endpoint, Track: trackOf(e.Track)}, true
	case sfu.TrackRemoved:
		return MediaEvent{Kind: MediaTrackRemoved, Endpoint: e.Endpoint, Track: trackOf(e.Track)}, true
	case sfu.TrackMetadataUpdated:
		return MediaEvent{Kind: MediaTrackMetadataUpdated, Endpoint: e.Endpoint, Track: trackOf(e.Track)}, true
	case sfu.EndpointMetadataUpdated:
		return MediaEvent{Kind: MediaMetadataUpdated, Endpoint: e.Endpoint, Metadata: e.Metadata}, true
	case sfu.EndpointCrashed:
		return MediaEvent{Kind: MediaEndpointCrashed, Endpoint: e.Endpoint, Err: e.Err}, true
	}
	return MediaEvent{}, false
}

func trackOf(t sfu.TrackInfo) room.Track {
	return room.Track{ID: t.ID, Type: string(t.Kind), Codec: t.Codec, Metadata: t.Metadata, MutedBy: string(t.MutedBy)}
}

// CheckOffer says why the offer of a OneOffer client cannot work in any room. Otherwise it returns
// the mids of the tracks that the client publishes.
func CheckOffer(sdp string, publishes bool) (mids []string, err error) {
	return sfu.CheckOffer(sdp, publishes)
}
