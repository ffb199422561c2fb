package livekit

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
)

const (
	// maxTrackRequest and maxRestriction bound what a client makes the server keep, in bytes.
	maxTrackRequest = 4 << 10
	maxRestriction  = 128 << 10
	// subscriberCheck is short because a voice agent waits for track_subscribed before it speaks.
	subscriberCheck = 200 * time.Millisecond
	// offerWait is how long a refused track is expected in an offer. SDKs that await the response never offer it.
	offerWait = 5 * time.Second
)

// publications are the client's own tracks, from add_track until their m-lines stop sending.
type publications struct {
	call     *call
	watching bool
	resumes  int // see expectBackups

	Tracks []*publication
	// Restriction names subscribers by identity; nil: all may subscribe.
	Restriction *lkpb.SubscriptionPermission
	// Withdrawn has the mids of tracks that were refused or have lost their permission.
	Withdrawn []string
	// Unwanted are such tracks before an offer has them. livekit-client offers a track without waiting
	// for the response, and Firefox's next track would be matched with that m-line.
	Unwanted []*publication
	// Unclaimed says that the newest offer has a video for which no add_track has come.
	Unclaimed bool `json:",omitzero"`
}

type publication struct {
	CID        string
	Info       *lkpb.TrackInfo // its mid is empty until an offer has the track
	Codec      string          // see connection.OfferedTrack
	Requested  time.Time
	Missed     int  // offers that did not have it
	Announced  bool // the client has it in an update
	Subscribed bool
	Highest    string  // the variant that subscribers need; empty: not known yet
	Backup     *backup `json:",omitzero"`

	// See resync.go.
	SubscribedAt time.Time `json:",omitzero"`
	MuteAsked    bool      `json:",omitzero"`
}

func (p *publications) publisher() *connection.Publisher {
	return p.call.session.Connection().Publisher()
}

func (p *publications) find(sid string) *publication {
	if at := slices.IndexFunc(p.Tracks, func(t *publication) bool { return t.Info.Sid == sid }); at >= 0 {
		return p.Tracks[at]
	}
	return nil
}

// describe has the client's own mute, because SDKs repeat theirs until the server agrees.
func (p *publications) describe() (list []*lkpb.TrackInfo) {
	for _, t := range p.Tracks {
		if t.Announced {
			list = append(list, t.Info)
		}
	}
	return list
}

func (p *publications) permits(t *lkpb.TrackInfo) bool {
	allowed, kind := p.call.self.Permissions, false
	switch screen := sourceOf(t) == "screen"; {
	case t.Type == lkpb.TrackType_AUDIO:
		kind = allowed.PublishAudio
	case t.Type == lkpb.TrackType_VIDEO:
		kind = t.Source == lkpb.TrackSource_SCREEN_SHARE && allowed.PublishScreen || !screen && allowed.PublishVideo
	}
	return kind && lk.MayPublish(p.call.self.Profile.Permission, t.Source)
}

func (p *publications) add(r *lkpb.AddTrackRequest) {
	if r.Sid != "" {
		p.addBackup(r)
		return
	}
	t := newPublication(p.call.socket.id, r)
	t.nameCodecs(r, p.call.videoCodecs())
	p.Tracks = slices.DeleteFunc(p.Tracks, func(o *publication) bool {
		return o.Info.Mid == "" && (o.CID == r.Cid || o.Missed > connection.MaxTracks)
	})
	switch {
	case r.Type != lkpb.TrackType_AUDIO && r.Type != lkpb.TrackType_VIDEO:
		p.refuse(r, t, lkpb.RequestResponse_UNSUPPORTED_TYPE, fmt.Sprintf("Fjord does not support tracks of the type %v", r.Type))
	case !sourceFits(r):
		p.refuse(r, t, lkpb.RequestResponse_NOT_ALLOWED, fmt.Sprintf("the source %v has no %v", r.Source, r.Type))
	case !p.permits(t.Info) && p.call.self.Identity.Hidden:
		p.refuse(r, t, lkpb.RequestResponse_NOT_ALLOWED, "Fjord does not let hidden participants publish tracks")
	case !p.permits(t.Info):
		p.refuse(r, t, lkpb.RequestResponse_NOT_ALLOWED, fmt.Sprintf("the participant may not publish %v from the source %v", r.Type, r.Source))
	case proto.Size(r) > maxTrackRequest:
		p.refuseLarge(r, t)
	case len(p.Tracks) >= connection.MaxTracks:
		p.refuse(r, t, lkpb.RequestResponse_LIMIT_EXCEEDED, fmt.Sprintf("a participant may publish at most %d tracks", connection.MaxTracks))
	case !p.call.session.MayAddTrack():
		p.refuse(r, t, lkpb.RequestResponse_LIMIT_EXCEEDED, "the participant adds tracks too fast")
	default:
		p.Tracks = append(p.Tracks, t)
		p.confirm(t.CID, t)
		p.rematch() // while it resumes, an SDK sends offers ahead of its other requests
	}
}

// sourceFits keeps the permission for one source from covering the other kind of media.
func sourceFits(r *lkpb.AddTrackRequest) bool {
	switch r.Source {
	case lkpb.TrackSource_MICROPHONE, lkpb.TrackSource_SCREEN_SHARE_AUDIO:
		return r.Type == lkpb.TrackType_AUDIO
	case lkpb.TrackSource_CAMERA, lkpb.TrackSource_SCREEN_SHARE:
		return r.Type == lkpb.TrackType_VIDEO
	}
	return true
}

func (p *publications) refuseLarge(r *lkpb.AddTrackRequest, t *publication) {
	p.refuse(r, t, lkpb.RequestResponse_LIMIT_EXCEEDED, fmt.Sprintf("the description of a track may have at most %d bytes", maxTrackRequest))
}

func (p *publications) refuse(r *lkpb.AddTrackRequest, t *publication, reason lkpb.RequestResponse_Reason, message string) {
	p.call.data.complain("track refused", message)
	p.call.respond(&lkpb.RequestResponse{Reason: reason, Message: message, Request: &lkpb.RequestResponse_AddTrack{AddTrack: r}})
	p.withdraw(t)
	p.rematch()
}

// withdraw keeps other tracks from being matched with the m-line of one that must not be forwarded.
func (p *publications) withdraw(t *publication) {
	if line := t.backupLine(); line != nil {
		p.withdraw(line)
	}
	if t.Info.Mid != "" {
		p.Withdrawn = append(p.Withdrawn, t.Info.Mid)
		return
	}
	if len(p.Unwanted) < connection.MaxTracks {
		p.Unwanted = append(p.Unwanted, &publication{Info: &lkpb.TrackInfo{Type: t.Info.Type}, Requested: t.Requested, Missed: t.Missed})
	}
}

func newPublication(peer string, r *lkpb.AddTrackRequest) *publication {
	has := func(f lkpb.AudioTrackFeature) bool { return slices.Contains(r.AudioFeatures, f) }
	t := &publication{CID: r.Cid, Requested: time.Now(), Info: &lkpb.TrackInfo{
		Sid: lk.NewTrackSID(peer), Type: r.Type, Name: r.Name, Muted: r.Muted, Width: r.Width, Height: r.Height, Source: r.Source, Layers: r.Layers,
		Stereo: r.Stereo || has(lkpb.AudioTrackFeature_TF_STEREO), DisableDtx: r.DisableDtx || has(lkpb.AudioTrackFeature_TF_NO_DTX),
		DisableRed: r.DisableRed, Encryption: r.Encryption, Stream: r.Stream, AudioFeatures: r.AudioFeatures,
	}}
	return t
}

func (p *publications) confirm(cid string, t *publication) {
	p.call.tell(&lkpb.SignalResponse{Message: &lkpb.SignalResponse_TrackPublished{TrackPublished: &lkpb.TrackPublishedResponse{Cid: cid, Track: t.Info}}})
}

func (p *publications) codecSeen(e forward.CodecSeen) {
	for _, t := range p.Tracks {
		if t.Info.Mid == e.Mid && t.Codec == "" {
			t.Codec = strconv.Itoa(int(e.Codec.PayloadType))
			p.rematch()
			return
		}
	}
}

func (p *publications) rematch() {
	if !p.call.move.frozen {
		p.call.session.Connection().Rematch(func(o jsep.Offer) map[string]connection.OfferedTrack { return p.match(o, true) })
		p.published(false)
	}
}

// published follows a negotiation. changed says that tracks have ended.
func (p *publications) published(changed bool) {
	for _, t := range p.Tracks {
		if track := p.publisher().Track(t.Info.Sid); track != nil && !t.Announced {
			t.Announced, t.Info.MimeType, changed = true, string(track.Kind())+"/"+track.Config().Codec, true
			bitrates, heights := t.layers(track.Config().RIDs)
			p.publisher().Declare(t.Info.Sid, bitrates, func(variant string) int { return heights[variant] })
		}
		p.backupPublished(t)
	}
	if changed {
		p.call.self.tell()
		p.watchSubscribers()
	}
}

// watchSubscribers sends track_subscribed for each track when it gets its first subscriber.
func (p *publications) watchSubscribers() {
	if !p.watching && slices.ContainsFunc(p.Tracks, func(t *publication) bool { return t.Announced && !t.Subscribed }) {
		p.watching = true
		p.call.session.After(subscriberCheck, p.checkSubscribers)
	}
}

func (p *publications) checkSubscribers() {
	p.watching = false
	for _, t := range p.Tracks {
		switch track := p.publisher().Track(t.Info.Sid); {
		case t.Subscribed:
		case track == nil || p.call.socket.send == nil:
			p.watchSubscribers()
		case hasSubscribers(track):
			t.Subscribed, t.SubscribedAt = true, time.Now()
			p.call.tell(&lkpb.SignalResponse{Message: &lkpb.SignalResponse_TrackSubscribed{TrackSubscribed: &lkpb.TrackSubscribed{TrackSid: t.Info.Sid}}})
		default:
			forward.AwaitSubscriber(track, func() { p.call.session.Post(p.watchSubscribers) })
		}
	}
}

func hasSubscribers(t *forward.Track) bool {
	return t.Subscribers() > 0 || t.Backup() != nil && t.Backup().Subscribers() > 0
}

func (p *publications) mute(r *lkpb.MuteTrackRequest) {
	t := p.find(r.Sid)
	if t == nil {
		return
	}
	if t.MuteAsked = false; t.Info.Muted == r.Muted {
		return
	}
	t.Info.Muted = r.Muted
	p.publisher().Mute(r.Sid, r.Muted)
	p.call.self.confirm()
	p.followServerMute(p.publisher().Track(r.Sid))
}

// followServerMute has the client show a mute of REST or of a host, which it cannot undo.
func (p *publications) followServerMute(track *forward.Track) {
	if track == nil || track.Owner() != p.call.socket.id || track.MutedBy() != forward.MutedByServer {
		return
	}
	if t := p.find(track.ID()); t != nil && !t.Info.Muted {
		p.call.tell(&lkpb.SignalResponse{Message: &lkpb.SignalResponse_Mute{Mute: &lkpb.MuteTrackRequest{Sid: track.ID(), Muted: true}}})
	}
}

func (p *publications) edit(sid string, change func(*lkpb.TrackInfo)) {
	t := p.find(sid)
	if t == nil {
		return
	}
	info := proto.CloneOf(t.Info)
	if change(info); !proto.Equal(info, t.Info) && proto.Size(info) <= 2*maxTrackRequest {
		t.Info = info
		p.publisher().SetMetadata(sid, lk.TrackMetadata(p.call.self.Profile.SID, info))
	}
}

// enforce ends the tracks that have lost their permission.
func (p *publications) enforce() {
	p.Tracks = slices.DeleteFunc(p.Tracks, func(t *publication) bool {
		if p.permits(t.Info) {
			return false
		}
		p.publisher().Remove(t.Info.Sid)
		p.withdraw(t)
		p.tellUnpublished(t.Info.Sid)
		return true
	})
}

func (p *publications) restrict(r *lkpb.SubscriptionPermission) {
	if proto.Size(r) > maxRestriction {
		p.call.socket.end(lkpb.DisconnectReason_SIGNAL_CLOSE, lkpb.LeaveRequest_DISCONNECT, fmt.Errorf("its subscription permissions exceed %d bytes", maxRestriction))
		return
	}
	for _, entry := range r.TrackPermissions {
		if entry.ParticipantIdentity == "" {
			entry.ParticipantIdentity = cmp.Or(p.call.roster.namesOf([]string{entry.ParticipantSid})...)
		}
	}
	if p.Restriction = r; r.AllParticipants {
		p.Restriction = nil
	}
	for _, t := range p.Tracks {
		p.publisher().SetAudience(t.Info.Sid, p.audience(t))
	}
}

func (p *publications) audience(t *publication) *forward.Audience {
	if p.Restriction == nil {
		return nil
	}
	audience := &forward.Audience{}
	for _, entry := range p.Restriction.TrackPermissions {
		if entry.ParticipantIdentity != "" && (entry.AllTracks || slices.Contains(entry.TrackSids, t.Info.Sid)) {
			audience.Names = append(audience.Names, entry.ParticipantIdentity)
		}
	}
	return audience
}

func (p *publications) layersWanted(sid, highest string) {
	if t, track := p.find(sid), p.publisher().Track(sid); t != nil && track != nil && len(track.Config().RIDs) > 1 {
		t.Highest = highest
		p.tellLayers(t)
	}
}

// tellLayers fills both lists, because SDKs read either. It names all codecs, because they keep only the last update.
func (p *publications) tellLayers(t *publication) {
	track := p.publisher().Track(t.Info.Sid)
	if track == nil {
		return
	}
	codecs := []*lkpb.SubscribedCodec{subscribedCodec(track.Config().Codec, cmp.Or(t.Highest, "h"))}
	if t.Backup != nil && t.Backup.Asked {
		codecs = append(codecs, subscribedCodec(t.Backup.Codec, t.Backup.Highest))
	}
	p.call.tell(&lkpb.SignalResponse{Message: &lkpb.SignalResponse_SubscribedQualityUpdate{SubscribedQualityUpdate: &lkpb.SubscribedQualityUpdate{
		TrackSid: t.Info.Sid, SubscribedQualities: codecs[0].Qualities, SubscribedCodecs: codecs,
	}}})
}

// subscribedCodec enables the layers up to a variant, or none for "".
func subscribedCodec(name, highest string) *lkpb.SubscribedCodec {
	return &lkpb.SubscribedCodec{Codec: strings.ToLower(name), Qualities: []*lkpb.SubscribedQuality{
		{Quality: lkpb.VideoQuality_LOW, Enabled: highest != ""},
		{Quality: lkpb.VideoQuality_MEDIUM, Enabled: highest == "m" || highest == "h"},
		{Quality: lkpb.VideoQuality_HIGH, Enabled: highest == "h"},
	}}
}

// resume repeats what the client may have missed.
func (p *publications) resume() {
	for _, t := range p.Tracks {
		if t.Info.Mid == "" {
			p.confirm(t.CID, t)
		}
		if line := t.backupLine(); line != nil && (line.Info.Mid == "" || time.Since(line.Requested) < lossWindow) {
			p.confirm(line.CID, t)
		}
		if t.Highest != "" || t.Backup != nil && t.Backup.Asked {
			p.tellLayers(t)
		}
		p.followServerMute(p.publisher().Track(t.Info.Sid))
		p.repeat(t)
	}
	p.expectBackups()
}

// arrived follows a move. The packet path has run here since before the dialect had its state.
func (p *publications) arrived() {
	for _, t := range p.Tracks {
		p.followBackup(t.Info.Sid)
	}
	p.expectBackups()
	p.watchSubscribers()
}
