package livekit

import (
	"log/slog"
	"reflect"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/forward"
)

// Participants and tracks are decoded and encoded once for a room. Protobuf merges the fields of
// concatenated messages, so a client's update is those shared parts and a few bytes of its own.

// Numbers of fields.
const (
	joinField          protowire.Number = 1 // of SignalResponse
	updateParticipants protowire.Number = 1 // of ParticipantUpdate
	joinParticipants   protowire.Number = 3 // of JoinResponse

	// of ParticipantInfo
	infoState     protowire.Number = 3
	infoVersion   protowire.Number = 10
	infoPublisher protowire.Number = 13
	infoReason    protowire.Number = 16
)

// description is one state of a participant, without its tracks. Only departure changes.
type description struct {
	endpoint  endpoint
	sid       string
	joinedAt  int64
	ended     lkpb.DisconnectReason
	name      string // the identity
	role      role
	listed    bool
	hasSDK    bool
	active    bool
	dependent bool
	encoded   []byte // a ParticipantInfo without a version; nil: it cannot be encoded

	departure atomic.Pointer[departure] // the first one that a client has noted
}

func (r *roster) descriptionOf(e dialect.EndpointInfo, cache *dialect.Cache) *description {
	return dialect.Cached(cache, func() *description { return newDescription(endpointOf(e), r.call.socket.log) })
}

func newDescription(e endpoint, log *slog.Logger) *description {
	view := e.view()
	view.Decoded = new(lk.Decoded)

	profile := view.AnyProfile()
	info := view.Describe(profile)
	info.Version = 0
	return &description{
		endpoint: e, sid: info.Sid, name: info.Identity, listed: view.Listed(), hasSDK: view.HasSDK(),
		joinedAt: info.JoinedAtMs, ended: profile.Ended, role: roleOf(info),
		active: info.State == lkpb.ParticipantInfo_ACTIVE, dependent: view.Dependent(), encoded: encodePart(info, log),
	}
}

// departed lets the clients of a room share one record, because each keeps those of all participants.
func (d *description) departed(reason lkpb.DisconnectReason) *departure {
	if first := d.departure.Load(); first != nil && first.Reason == reason {
		return first
	}
	gone := &departure{SID: d.sid, Identity: d.name, At: time.Now(), Reason: reason}
	d.departure.CompareAndSwap(nil, gone)
	return gone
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

// describeTracks takes nil for the present states.
func describeTracks(tracks []*forward.Track, states *dialect.TrackStates, log *slog.Logger) (list []*trackDescription) {
	if states == nil {
		for _, t := range tracks {
			list = append(list, describeTrack(t, t.Metadata(), t.MutedBy(), log))
		}
		return list
	}
	return dialect.Cached(&states.Cache, func() []*trackDescription {
		for _, s := range states.List {
			list = append(list, describeTrack(s.Track, s.Metadata, s.MutedBy, log))
		}
		return list
	})
}

func describeTrack(t *forward.Track, metadata any, mutedBy forward.MutedBy, log *slog.Logger) *trackDescription {
	state := lk.Track{
		Endpoint: t.Owner(), ID: t.ID(), Kind: string(t.Kind()), Metadata: metadata, Muted: mutedBy != "",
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

// appendHeader begins a field with a message of a size.
func appendHeader(b []byte, field protowire.Number, size int) []byte {
	return protowire.AppendVarint(protowire.AppendTag(b, field, protowire.BytesType), uint64(size))
}

// encodedInfo is one client's ParticipantInfo of another participant, before it is copied into a message.
type encodedInfo struct {
	shared []byte // nil: it cannot be encoded, and is left out
	tracks []*remoteTrack
	own    [24]byte // three numbers
	used   int
}

func (i *encodedInfo) set(field protowire.Number, value uint32) {
	i.used = len(appendNumber(i.own[:i.used], field, uint64(value)))
}

func (i *encodedInfo) size() int {
	size := len(i.shared) + i.used
	for _, t := range i.tracks {
		size += len(t.encoded)
	}
	return size
}

// fieldSize is that of appendAs, for a field below 16.
func (i *encodedInfo) fieldSize() int {
	if i.shared == nil {
		return 0
	}
	return 1 + protowire.SizeBytes(i.size())
}

func (i *encodedInfo) appendAs(b []byte, field protowire.Number) []byte {
	if i.shared == nil {
		return b
	}
	b = append(appendHeader(b, field, i.size()), i.shared...)
	for _, t := range i.tracks {
		b = append(b, t.encoded...)
	}
	return append(b, i.own[:i.used]...)
}
