// Package segments is the output of LiveKit's Egress that brings HLS segments and their playlists to a bucket or a
// folder while it runs. Its components have the type hls.
//
// Each run writes its segments into a directory of its own (write.go). From there it stores them, and then the
// playlists (publish.go). Only the run with the greatest term writes those (term.go, playlists.go), and it collects
// what others have left (collect.go). The node's uploads store the rest and the final playlists, because they
// outlast the run (conclusion.go).
package segments

import (
	"cmp"
	"context"
	"time"

	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
	"github.com/fjord-media/fjord/internal/component/media/roomvideo"
	"github.com/fjord-media/fjord/internal/component/storage/spool"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

// Kind runs these components.
type Kind struct {
	Resources string // folder of all media
	Leftovers *spool.Leftovers
	Nodes     nodes.Cluster
	Runs      Runs
	Uploads   *store.Uploads
	Load      *roomvideo.Load
	FFmpeg    string                   // program; "": there is none
	HasSpace  func(folder string) bool // nil: always
	Probe     *ffmpeg.Probe
	Progress  component.Reporter
}

// Options are those of an egress of segments.
type Options struct {
	component.Output
	component.Encoding
	S3              *store.Credentials `json:"s3"`
	Playlist        string             `json:"playlist"`
	LivePlaylist    string             `json:"livePlaylist"`
	SegmentPrefix   string             `json:"segmentPrefix"`
	TimestampSuffix bool               `json:"timestampSuffix"`
	SegmentDuration int                `json:"segmentDuration"` // in seconds
	// These replace the two playlists if the segments are MPEG-TS.
	TransportPlaylist     string `json:"mpegtsPlaylist"`
	TransportLivePlaylist string `json:"mpegtsLivePlaylist"`
}

// OptionsOf adds the defaults, which are LiveKit's.
func OptionsOf(given component.Options) Options {
	return component.Decode(given, Options{SegmentDuration: 4})
}

// optionsIn is OptionsOf with the keys under which a room's playlists are stored. The segments are relative to those.
func (k Kind) optionsIn(room string, given component.Options) Options {
	o := OptionsOf(given)
	for _, key := range []*string{&o.Playlist, &o.LivePlaylist, &o.TransportPlaylist, &o.TransportLivePlaylist} {
		if *key != "" {
			*key = k.Uploads.Key(room, o.S3, *key)
		}
	}
	return o
}

// ofMeeting adds the time to the names of a meeting that is not the first, see component.OutputName.
func (o Options) ofMeeting(began time.Time) Options {
	if began.IsZero() {
		return o
	}

	suffix := store.Stamp(began)
	for _, key := range []*string{&o.Playlist, &o.LivePlaylist, &o.TransportPlaylist, &o.TransportLivePlaylist} {
		*key = withSuffix(*key, suffix)
	}
	o.SegmentPrefix += "_" + suffix
	return o
}

// ComposesVideo reports whether an egress with these options runs a composer.
func ComposesVideo(given component.Options) bool { return !OptionsOf(given).AudioOnly }

func (k Kind) lowOnSpace() bool { return k.HasSpace != nil && !k.HasSpace(k.Resources) }

// Check implements component.Kind.
func (k Kind) Check(given component.Options) (map[string]any, error) {
	o := OptionsOf(given)
	switch {
	case !o.AudioOnly && k.FFmpeg == "":
		return nil, component.ErrNoFFmpeg
	case k.lowOnSpace():
		return nil, component.ErrNoDiskSpace
	}
	if err := layoutOf(o).check(); err != nil {
		return nil, reason.Errorf(component.ErrFilePath, "%w", err)
	}
	if err := k.Uploads.CheckKeys(given.Room(), o.S3, o.Playlist, o.TransportPlaylist, layoutOf(o).key(o.SegmentPrefix+"_")); err != nil {
		return nil, err
	}

	properties := map[string]any{
		component.SegmentsProperty: true, "subscribeMode": cmp.Or(o.SubscribeMode, "auto"),
		// Fishjam's SDKs refuse a component of this type without these.
		"playable": false, "lowLatency": false, "persistent": false, "targetWindowDuration": nil, "s3": nil,
	}
	if layoutOf(o).Live != "" && !o.KeepExisting {
		properties[component.LiveProperty] = true
	}

	warning, err := k.Uploads.CheckBucket(given.Room(), o.Output, "s3", o.S3, "")
	if warning != "" {
		properties["problem"] = warning
	}
	return properties, err
}

// CheckNew is for component.Admit.
func (k Kind) CheckNew(_ context.Context, given component.Options) error {
	o := OptionsOf(given)
	if err := k.Uploads.CheckNew("s3", o.S3); err != nil || o.AudioOnly {
		return err
	}
	if err := k.Probe.Faults().Encoder; err != nil {
		return reason.Errorf(component.ErrNoFFmpeg, "%w", err)
	}
	return nil
}

// Overwrites is for component.Overwrites. An egress without credentials may have any bucket, because it can move.
func (k Kind) Overwrites(room string, given, others component.Options) bool {
	o, other := k.optionsIn(room, given), k.optionsIn(room, others)
	mine, theirs := k.Uploads.Foreign(o.S3), k.Uploads.Foreign(other.S3)
	bucketsDiffer := mine != nil && theirs != nil && mine.Bucket != theirs.Bucket
	return !bucketsDiffer && layoutOf(o).sharesKey(layoutOf(other))
}

// Overlaps implements component.Overlapper.
func (Kind) Overlaps() {}
