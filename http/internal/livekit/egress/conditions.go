package egress

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/base/s3config"
	"github.com/fjord-media/fjord/internal/component"
	roomtype "github.com/fjord-media/fjord/internal/rooms/roomtype"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/room"
)

// hasRecording ignores one that only waits for publishers, or whose room was recreated.
func hasRecording(in room.Room) bool {
	return slices.ContainsFunc(in.Components, func(c room.Component) bool { return c.Type == roomtype.ComponentRecording && !roomtype.Yields(c) })
}

// checkRepetition refuses a file without a filepath while another egress writes one of the same type. Its
// name would have the time, so the room could not recognize a repeated request by its path.
func (a API) checkRepetition(ctx context.Context, in room.Room, r request) error {
	if r.source != nil || r.file == nil || r.file.Filepath != "" || !hasRecording(in) {
		return nil
	}
	running := slices.DeleteFunc(slices.Clone(in.Components), roomtype.Yields)
	others, _ := a.Tracker.records.Fetch(ctx, sharedrecord.Selection{Group: string(in.ID)}) // this node has what a silent one has sent before
	for _, other := range others {
		info := other.describe(time.Now())
		name, wholeRoom := first(info.FileResults).GetFilename(), info.SourceType != lkpb.EgressSourceType_EGRESS_SOURCE_TYPE_SDK
		if wholeRoom && other.Outputs[roomtype.ComponentRecording].isAmong(running) && strings.HasSuffix(name, ".ogg") == r.ogg() {
			return twirp.Errorf(twirp.FailedPrecondition, "the room already has a recording of this type: a further one needs a filepath")
		}
	}
	return nil
}

// checkReleases refuses what a node of an older release would end or ignore when the room is there or moves there.
func (a API) checkReleases(ctx context.Context, in room.Room, r request) error {
	feature, release, version := r.featureOf080(), component.Release080, "0.8.0"
	if feature == "" {
		feature, release, version = r.newFeature(in), component.Release060, "0.6.0"
	}
	if feature == "" {
		return nil
	}

	if node := component.OlderNode(ctx, a.Tracker.options.Records.Nodes, release); node != "" {
		return twirp.Errorf(twirp.FailedPrecondition, "%s, which needs Fjord %s on every node: upgrade %s", feature, version, node)
	}
	return nil
}

// featureOf080 names a part of the request that release 0.7.0 lacks; "": there is none.
func (r request) featureOf080() string {
	if r.segments() != nil {
		return "the request has segment_outputs"
	}
	if r.file.GetGcp() != nil {
		return "the storage is gcp"
	}
	if r.source != nil {
		return "the egress is of a participant or of tracks"
	}
	return ""
}

// newFeature names a part of the request that release 0.5.0 lacks; "": there is none.
func (r request) newFeature(in room.Room) string {
	s3 := r.file.GetS3()
	address, _ := s3config.Endpoint(strings.TrimSpace(s3.GetEndpoint()), s3.GetBucket()) // the room's node reports an invalid one
	switch {
	case r.file != nil && hasRecording(in):
		return "the room already has a recording, and this would be a second one"
	case address.Path != "":
		return "s3.endpoint has a path"
	case hasHeaders(s3):
		return "s3 has metadata, tagging or content_disposition"
	case s3.GetBucket() != "" && s3.GetAccessKey() == "" && s3.GetEndpoint() == "":
		return "s3 has no keys"
	}
	return ""
}
