package egress

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/http/internal/livekit/rooms"
	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/meetingfile"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu"
)

// trackWait is how long a request waits for its tracks. A client learns a track's sid before it
// has negotiated the track. LiveKit's server SDKs give up after 10 s.
const trackWait = 5 * time.Second

// source is the part of a room that an egress takes.
type source struct {
	component.Selection
	// names has the placeholders that only such an egress knows.
	names meetingfile.Names
	// webm says that the codec of a copied track needs that container. Only LiveKit's clients state their codec.
	webm bool
}

// awaitSource returns the request's room once it has the tracks that the request names.
func (a API) awaitSource(ctx context.Context, r *request) (in room.Room, err error) {
	var missing string
	ended := room.Await(ctx, trackWait, func(ctx context.Context) bool {
		in, err = a.Rooms.Service.Get(room.WithAttendingPeers(ctx), r.roomID())
		if err == nil && r.source != nil {
			missing, err = r.findTracks(in)
		}
		return err != nil || missing == ""
	})

	switch {
	case ended:
		return in, err
	case ctx.Err() != nil:
		return in, ctx.Err()
	}
	return in, twirp.Errorf(twirp.NotFound, "track %.100s not found", missing)
}

// findTracks completes the rules that name a track, or returns a sid that the room lacks.
func (r *request) findTracks(in room.Room) (missing string, err error) {
	for i, rule := range r.source.Rules {
		if rule.SID == "" {
			continue
		}
		identity, track := findTrack(in, rule.SID)
		if track == nil {
			return rule.SID, nil
		}
		if rule.Kind != "" && rule.Kind != kindOf(track) {
			return "", twirp.Errorf(twirp.InvalidArgument, "%s_track_id names a track of another kind", rule.Kind)
		}
		r.takeTrack(i, identity, track)
	}
	return "", nil
}

func findTrack(in room.Room, sid string) (identity string, _ *lkpb.TrackInfo) {
	for p := range rooms.Participants(in) {
		for _, t := range p.Published() {
			if info := p.Track(t); info.Sid == sid {
				return p.Name(), info
			}
		}
	}
	return "", nil
}

func kindOf(track *lkpb.TrackInfo) sfu.Kind {
	if track.Type == lkpb.TrackType_VIDEO {
		return sfu.Video
	}
	return sfu.Audio
}

// takeTrack adds what the room knows of the track of a rule.
func (r *request) takeTrack(i int, identity string, track *lkpb.TrackInfo) {
	s, kind := r.source, kindOf(track)
	rule := &s.Rules[i]
	rule.Kind, rule.Identity, rule.Name, rule.Sources = kind, identity, track.Name, []lkpb.TrackSource{track.Source}

	if s.names.Identity == "" || kind == sfu.Video {
		s.names.Identity = identity
	}
	if s.Copies {
		r.AudioOnly, r.VideoOnly = kind == sfu.Audio, kind == sfu.Video
		s.names.TrackID, s.names.TrackType, s.names.TrackSource = track.Sid, string(kind), strings.ToLower(track.Source.String())
		s.webm = slices.Contains([]string{"video/vp8", "video/vp9", "video/av1"}, strings.ToLower(track.MimeType))
	}
}

// names are the values of the request's placeholders.
func (r request) names(roomSID string, now time.Time) (n meetingfile.Names) {
	if r.source != nil {
		n = r.source.names
	}
	n.RoomName, n.RoomID, n.Time = r.RoomName, roomSID, now

	if n.TrackID != "" {
		n.Default = "{track_id}-{time}"
	} else if n.Identity != "" { // LiveKit leaves the identity out, so that egresses of the same second replace each other's files
		n.Default = "{room_name}-{publisher_identity}-{time}"
	}
	return n
}

// limit applies the source to a component. With subscribeMode, it gets no track beyond those.
func (s *source) limit(options map[string]any) {
	if s != nil {
		options[component.SelectionOption], options["subscribeMode"] = s.Text(), "manual"
	}
}

// extension is that of the file as the first response names it. The component decides by the codec that arrives.
func (s *source) extension(container string) string {
	if s != nil && s.webm {
		return ".webm"
	}
	return "." + container
}
