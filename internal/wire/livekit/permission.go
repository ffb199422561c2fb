package livekit

import (
	"slices"

	"github.com/fjord-media/fjord/internal/rules/grant"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/signal"
)

// MayPublish reports whether a permission covers a source.
func MayPublish(p *lkpb.ParticipantPermission, source lkpb.TrackSource) bool {
	return p.GetCanPublish() && (len(p.GetCanPublishSources()) == 0 || slices.Contains(p.GetCanPublishSources(), source))
}

// Permissions are the least of Fjord's that cover LiveKit's. Further has the difference.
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

// sources are in the order in which a permission lists them.
var sources = [...]grant.Set{
	lkpb.TrackSource_UNKNOWN: grant.UnknownSource, lkpb.TrackSource_CAMERA: grant.Camera, lkpb.TrackSource_MICROPHONE: grant.Microphone,
	lkpb.TrackSource_SCREEN_SHARE: grant.ScreenShare, lkpb.TrackSource_SCREEN_SHARE_AUDIO: grant.ScreenAudio,
}

// Further is what a permission says beside its Permissions.
func Further(p *lkpb.ParticipantPermission) grant.Set {
	covered, listed := grant.Effective(Permissions(p), 0), grant.Set(0)
	for source, g := range sources {
		listed |= g.If(slices.Contains(p.GetCanPublishSources(), lkpb.TrackSource(source)))
	}
	s := grant.Known | grant.Default
	if len(p.GetCanPublishSources()) > 0 {
		s = s&^covered | listed&covered | grant.UnknownSource.If(listed.Has(grant.UnknownSource) && covered.Has(grant.Audio))
	}
	return s | grant.UpdateMetadata.If(p.GetCanUpdateMetadata()) | grant.SubscribeMetrics.If(p.GetCanSubscribeMetrics()) |
		grant.ManageAgentSession.If(p.GetCanManageAgentSession()) | grant.Recorder.If(p.GetRecorder()) | grant.Agent.If(p.GetAgent())
}

// Permission is the inverse of Permissions and Further.
func Permission(five signal.Permissions, further grant.Set, hidden bool) *lkpb.ParticipantPermission {
	s := grant.Effective(five, further)
	p := &lkpb.ParticipantPermission{
		CanSubscribe: five.Subscribe, CanPublishData: five.SendMessages, Hidden: hidden,
		CanUpdateMetadata: s.Has(grant.UpdateMetadata), CanSubscribeMetrics: s.Has(grant.SubscribeMetrics),
		CanManageAgentSession: s.Has(grant.ManageAgentSession), Recorder: s.Has(grant.Recorder), Agent: s.Has(grant.Agent),
	}
	for source, g := range sources {
		if p.CanPublish = p.CanPublish || s.Has(g); s.Has(g) && !s.Has(grant.AnySource) {
			p.CanPublishSources = append(p.CanPublishSources, lkpb.TrackSource(source))
		}
	}
	return p
}
