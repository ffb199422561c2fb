package livekit

import (
	"log/slog"
	"reflect"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	lk "github.com/fjord-media/fjord/internal/livekit"
	"github.com/fjord-media/fjord/internal/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// Participants and tracks are decoded and encoded once for a room. Protobuf merges the fields of
// concatenated messages, so a client's update is those shared parts and a few bytes of its own.

// Numbers of fields.
const (
	updateParticipants protowire.Number = 1 // of ParticipantUpdate
	joinParticipants   protowire.Number = 3 // of JoinResponse

	// of ParticipantInfo
	infoState     protowire.Number = 3
	infoVersion   protowire.Number = 10
	infoPublisher protowire.Number = 13
	infoReason    protowire.Number = 16
)

// description is one state of a participant, without its tracks. It is never changed.
type description struct {
	endpoint  endpoint
	sid       string
	joinedAt  int64
	ended     lkpb.DisconnectReason
	role      role
	active    bool
	dependent bool
	encoded   []byte // a ParticipantInfo without a version; nil: it cannot be encoded
}

func (r *roster) descriptionOf(e dialect.EndpointInfo, cache *dialect.Cache) *description {
	return dialect.Cached(cache, func() *description { return newDescription(endpointOf(e), r.call.socket.log) })
}

func newDescription(e endpoint, log *slog.Logger) *description {
	profile := e.view().AnyProfile()
	info := e.view().Describe(profile)
	info.Version = 0
	return &description{
		endpoint: e, sid: info.Sid, joinedAt: info.JoinedAtMs, ended: profile.Ended, role: roleOf(info),
		active: info.State == lkpb.ParticipantInfo_ACTIVE, dependent: e.view().Dependent(), encoded: encodePart(info, log),
	}
}

func encodePart(m proto.Message, log *slog.Logger) []byte {
	part, err := proto.Marshal(m)
	if err != nil {
		log.Warn("a participant or track cannot be encoded for LiveKit clients", "error", err)
		return nil
	}
	return part
}

// trackDescription is one state of a track. It is never changed.
type trackDescription struct {
	of      lk.Track
	info    *lkpb.TrackInfo
	encoded []byte // see encodeTrack
}

func describeTrack(t *forward.Track, log *slog.Logger) *trackDescription {
	state := lk.Track{
		Endpoint: t.Owner(), ID: t.ID(), Kind: string(t.Kind()), Metadata: t.Metadata(), Muted: t.MutedBy() != "",
		Codec: t.Config().Codec, Screen: t.Screen(), Simulcast: t.Simulcast(),
	}
	if memo := forward.Memo(t).Load(); memo != nil {
		if d, ok := (*memo).(*trackDescription); ok && d.of.Muted == state.Muted && d.of.Screen == state.Screen && reflect.DeepEqual(d.of.Metadata, state.Metadata) {
			return d
		}
	}
	d := &trackDescription{of: state, info: state.Info()}
	d.encoded = encodeTrack(d.info, log)
	forward.Memo(t).Store(new(any(d)))
	return d
}

// encodeTrack returns a ParticipantInfo that has only the track.
func encodeTrack(info *lkpb.TrackInfo, log *slog.Logger) []byte {
	return encodePart(&lkpb.ParticipantInfo{Tracks: []*lkpb.TrackInfo{info}}, log)
}

func appendNumber(b []byte, field protowire.Number, value uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(b, field, protowire.VarintType), value)
}

// parts make up one message, or the fields of one.
type parts [][]byte

func (p parts) size() (size int) {
	for _, part := range p {
		size += len(part)
	}
	return size
}

// asField returns the message as a field of another one.
func (p parts) asField(field protowire.Number) parts {
	return append(parts{protowire.AppendVarint(protowire.AppendTag(nil, field, protowire.BytesType), uint64(p.size()))}, p...)
}
