package livekit

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/signal"
)

// MayPublish reports whether a permission covers a source.
func MayPublish(p *lkpb.ParticipantPermission, source lkpb.TrackSource) bool {
	return p.GetCanPublish() && (len(p.GetCanPublishSources()) == 0 || slices.Contains(p.GetCanPublishSources(), source))
}

// Permissions are the least of Fjord's that cover LiveKit's. The dialect enforces the difference.
func Permissions(p *lkpb.ParticipantPermission) signal.Permissions {
	may := func(source lkpb.TrackSource) bool { return MayPublish(p, source) && !p.GetHidden() }
	unknown, screenAudio := may(lkpb.TrackSource_UNKNOWN), may(lkpb.TrackSource_SCREEN_SHARE_AUDIO)
	return signal.Permissions{
		PublishAudio:  may(lkpb.TrackSource_MICROPHONE) || screenAudio || unknown,
		PublishVideo:  may(lkpb.TrackSource_CAMERA) || unknown,
		PublishScreen: may(lkpb.TrackSource_SCREEN_SHARE) || screenAudio,
		Subscribe:     p.GetCanSubscribe(),
		SendMessages:  p.GetCanPublishData(),
	}
}

// Effective is what a peer may do, given its last LiveKit permission, which may be nil. Fjord's
// permissions decide where the two differ, because REST and host tools change only those.
func Effective(granted *lkpb.ParticipantPermission, now signal.Permissions, hidden bool) *lkpb.ParticipantPermission {
	p := &lkpb.ParticipantPermission{}
	proto.Merge(p, granted)
	was := Permissions(granted)
	p.Hidden, p.CanSubscribe, p.CanPublishData = hidden, now.Subscribe, now.SendMessages
	if was.Subscribe, was.SendMessages = now.Subscribe, now.SendMessages; was == now && !granted.GetHidden() {
		return p
	}
	p.CanPublishSources = nil
	const sources = 4
	for source := lkpb.TrackSource_CAMERA; source <= sources; source++ {
		if covers(now, source) && (!covers(was, source) || MayPublish(granted, source)) {
			p.CanPublishSources = append(p.CanPublishSources, source)
		}
	}
	if p.CanPublish = len(p.CanPublishSources) > 0; len(p.CanPublishSources) == sources {
		p.CanPublishSources = nil
	}
	return p
}

func covers(p signal.Permissions, source lkpb.TrackSource) bool {
	switch source {
	case lkpb.TrackSource_CAMERA:
		return p.PublishVideo
	case lkpb.TrackSource_MICROPHONE:
		return p.PublishAudio
	case lkpb.TrackSource_SCREEN_SHARE:
		return p.PublishScreen
	default:
		return p.PublishScreen && p.PublishAudio
	}
}
