package egress

import (
	"cmp"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/meetingfile"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

const (
	playlistExtension = ".m3u8"
	// maxSegmentDuration, in seconds, keeps a segment small enough to follow a move.
	maxSegmentDuration = 60
	// maxKey leaves room for suffixes within S3's limit.
	maxKey = 960
)

// segments is nil if the request has no such output.
func (r request) segments() *lkpb.SegmentedFileOutput {
	return cmp.Or(first(r.SegmentOutputs), r.GetSegments())
}

// segmentNames are the paths of the playlists, and the prefix of the segments relative to their folder.
type segmentNames struct{ playlist, live, prefix string }

func (n segmentNames) withSuffix(suffix string) segmentNames {
	for _, name := range []*string{&n.playlist, &n.live} {
		if stem, exists := strings.CutSuffix(*name, playlistExtension); exists {
			*name = stem + suffix + playlistExtension
		}
	}
	n.prefix += suffix
	return n
}

// expand leaves an empty name empty, also after a folder.
func expand(names meetingfile.Names, field, template string) (folder, name string, err error) {
	template = strings.TrimSpace(template)
	filler := ""
	if template == "" || strings.HasSuffix(template, "/") {
		filler = "_"
	}

	expanded, err := names.Prefix(template + filler)
	if err != nil {
		return "", "", twirp.Errorf(twirp.InvalidArgument, "%s %v", field, err)
	}
	folder, name = path.Split(strings.TrimSuffix(expanded, filler))
	return folder, name, nil
}

// segmentNamesOf follows LiveKit: the playlist and the prefix supply each other's folder and name, and a prefix
// in another folder is below that of the playlist.
func segmentNamesOf(s *lkpb.SegmentedFileOutput, names meetingfile.Names) (n segmentNames, _ error) {
	stem := func(template string) string { return meetingfile.WithoutExtension(strings.TrimSpace(template)) }
	folder, playlist, playlistErr := expand(names, "playlist_name", stem(s.PlaylistName))
	liveFolder, live, liveErr := expand(names, "live_playlist_name", stem(s.LivePlaylistName))
	segmentFolder, prefix, prefixErr := expand(names, "filename_prefix", s.FilenamePrefix)
	if err := cmp.Or(playlistErr, liveErr, prefixErr); err != nil {
		return n, err
	}

	if folder == "" || folder == segmentFolder {
		folder, segmentFolder = segmentFolder, ""
	}
	if liveFolder != "" && liveFolder != folder {
		return n, twirp.Errorf(twirp.InvalidArgument, "live_playlist_name must be in the same folder as playlist_name")
	}

	if playlist = cmp.Or(playlist, prefix); playlist == "" {
		var err error
		if _, playlist, err = expand(names.WithoutFolders(), "playlist_name", cmp.Or(names.Default, "{room_name}-{time}")); err != nil {
			return n, err
		}
	}
	n.playlist = path.Join(folder, playlist+playlistExtension)
	if live != "" {
		n.live = path.Join(folder, live+playlistExtension)
	}
	if n.prefix = cmp.Or(prefix, playlist); meetingfile.Key(segmentFolder) != "" {
		n.prefix = meetingfile.Key(segmentFolder) + "/" + n.prefix
	}

	switch {
	case n.live == n.playlist:
		return n, twirp.Errorf(twirp.InvalidArgument, "live_playlist_name must differ from playlist_name")
	case len(folder)+max(len(n.prefix), len(playlist), len(live)) > maxKey:
		return n, twirp.Errorf(twirp.InvalidArgument, "playlist_name and filename_prefix must make keys of at most %d bytes", maxKey)
	}
	return n, nil
}

// segmentComponent translates the output, and adds its result to the first description of the egress.
func (r request) segmentComponent(info *lkpb.EgressInfo, names meetingfile.Names) (room.ComponentConfig, error) {
	s := r.segments()
	n, err := segmentNamesOf(s, names)
	if err != nil {
		return room.ComponentConfig{}, err
	}
	n = n.withSuffix(r.suffix)
	n.playlist, n.live = r.key(s, n.playlist), r.key(s, n.live)
	info.SegmentResults = []*lkpb.SegmentsInfo{{PlaylistName: n.playlist, LivePlaylistName: n.live}}

	o := r.encoding()
	o[component.EgressOption] = "" // only an egress has the following options
	o["playlist"], o["livePlaylist"], o["segmentPrefix"] = meetingfile.Key(n.playlist), meetingfile.Key(n.live), n.prefix
	o["timestampSuffix"] = s.FilenameSuffix == lkpb.SegmentedFileSuffix_TIMESTAMP
	o[room.TransportOption] = s.Protocol != lkpb.SegmentedFileProtocol_HLS_FMP4_PROTOCOL
	setNumbers(o, map[string]float64{"segmentDuration": float64(s.SegmentDuration)})
	if credentials := credentialsOf(s); credentials != nil {
		o["s3"] = credentials
	}
	return room.ComponentConfig{Type: room.ComponentHLS, Options: o}, nil
}

// describeSegments puts the playlist with the requested name first, if there is one.
func (o output) describeSegments(info *lkpb.EgressInfo) {
	if len(info.SegmentResults) == 0 {
		return
	}

	s, requested := info.SegmentResults[0], info.SegmentResults[0].PlaylistName
	s.StartedAt, s.EndedAt, s.Size, s.Duration, s.SegmentCount = o.Began, o.Left, o.Size, o.Duration, int64(o.Segments)
	s.PlaylistLocation, s.LivePlaylistLocation = o.Location, o.LiveLocation
	s.PlaylistName, s.LivePlaylistName = nameAt(requested, o.Location), nameAt(s.LivePlaylistName, o.LiveLocation)

	// Began is that of the first run, whose playlist may be another one.
	if began := o.delivered().Began; began != 0 {
		s.StartedAt = began
	} else if s.PlaylistName != requested && len(o.Files) > 0 && o.Left != 0 {
		s.StartedAt = o.Left - o.Duration
	}

	for _, f := range o.further() {
		info.SegmentResults = append(info.SegmentResults, &lkpb.SegmentsInfo{
			PlaylistName: f.Name, PlaylistLocation: f.Location, StartedAt: f.Began, EndedAt: f.Began + f.Duration,
			Size: f.Size, Duration: f.Duration, SegmentCount: int64(f.Segments),
		})
	}

	results := info.SegmentResults
	isRequested := func(r *lkpb.SegmentsInfo) bool {
		return r.PlaylistLocation != "" && meetingfile.Key(r.PlaylistName) == meetingfile.Key(requested)
	}
	if i := slices.IndexFunc(results, isRequested); i > 0 {
		results[0], results[i] = results[i], results[0]
	}
	if len(info.FileResults) == 0 && len(info.StreamResults) == 0 {
		info.Result = &lkpb.EgressInfo_Segments{Segments: results[0]}
	}
}

// nameAt is the requested name of a playlist, with the suffix that it has at its location.
func nameAt(requested, location string) string {
	if requested == "" || location == "" {
		return requested
	}

	name := path.Base(location)
	if !path.IsAbs(location) { // that of a bucket is a URL
		name, _ = url.PathUnescape(name)
	}
	folder, _ := path.Split(requested)
	return folder + name
}
