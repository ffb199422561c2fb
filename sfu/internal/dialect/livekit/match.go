package livekit

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	lk "github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
)

// match finds the track of each sending m-line, and forgets the tracks whose m-lines have stopped.
// With answered, the client already sends with the first codec of an open m-line.
func (p *publications) match(o jsep.Offer, answered bool) map[string]connection.OfferedTrack {
	lines := slices.DeleteFunc(slices.Clone(o.Lines), func(l jsep.Line) bool { return l.Rejected || l.Direction != jsep.SendOnly || len(l.Codecs) == 0 })
	byMid := p.assignWanted(lines, !answered)
	p.forgetStopped(byMid)
	offered := map[string]connection.OfferedTrack{}
	for _, line := range lines {
		t := byMid[line.Mid]
		if t != nil && p.find(t.Info.Sid) != t {
			offered[line.Mid] = p.offeredBackup(p.find(t.Info.Sid), line, answered)
			continue
		}
		if t != nil && line.Kind == string(forward.Video) && !p.call.features.Pion && !t.Announced {
			t.chooseCodec(line, answered)
		}
		if t == nil || t.Codec == "" && line.Kind == string(forward.Video) {
			offered[line.Mid] = connection.OfferedTrack{Open: true}
		} else {
			offered[line.Mid] = t.offered(line, p.call.self.Profile.SID, p.audience(t))
		}
	}
	p.Withdrawn = slices.DeleteFunc(p.Withdrawn, func(mid string) bool { return !offered[mid].Open })
	p.Unclaimed = slices.ContainsFunc(lines, func(l jsep.Line) bool {
		return l.Kind == string(forward.Video) && byMid[l.Mid] == nil && !slices.Contains(p.Withdrawn, l.Mid)
	})
	return offered
}

// forgetStopped also withdraws the m-line of a backup whose track has stopped.
func (p *publications) forgetStopped(byMid map[string]*publication) {
	stopped := func(t *publication) bool { return t.Info.Mid != "" && byMid[t.Info.Mid] != t }
	for _, t := range p.Tracks {
		switch line := t.backupLine(); {
		case line == nil:
		case stopped(line):
			t.Backup.Line = nil
		case stopped(t):
			delete(byMid, line.Info.Mid)
			p.withdraw(line)
		}
	}
	p.Tracks = slices.DeleteFunc(p.Tracks, stopped)
}

// assignWanted is assign without the m-lines of unwanted tracks, which it withdraws.
func (p *publications) assignWanted(lines []jsep.Line, newOffer bool) map[string]*publication {
	p.Unwanted = slices.DeleteFunc(p.Unwanted, func(t *publication) bool { return t.Info.Mid != "" || time.Since(t.Requested) > offerWait })
	tracks := slices.Concat(p.Tracks, p.backupLines(), p.Unwanted)
	byMid := assign(lines, tracks, p.Withdrawn)
	for _, t := range tracks {
		if t.Info.Mid == "" && newOffer {
			t.Missed++
		}
	}
	for _, t := range p.Unwanted {
		if t.Info.Mid != "" {
			delete(byMid, t.Info.Mid)
			p.withdraw(t)
		}
	}
	return byMid
}

// assign goes by the msid's track id, then by the earlier offer, and then by the order of add_track,
// because Firefox writes other ids than its tracks have.
func assign(lines []jsep.Line, tracks []*publication, withdrawn []string) map[string]*publication {
	byMid := map[string]*publication{}
	// A track that an offer has missed may have been cancelled.
	tracks = slices.SortedStableFunc(slices.Values(tracks), func(a, b *publication) int {
		return cmp.Or(cmp.Compare(a.Missed, b.Missed), a.Requested.Compare(b.Requested))
	})
	for _, fits := range []func(jsep.Line, *publication) bool{
		func(l jsep.Line, t *publication) bool { return t.Info.Mid == "" && t.CID != "" && t.CID == l.Track },
		func(l jsep.Line, t *publication) bool { return t.Info.Mid == l.Mid },
		func(l jsep.Line, t *publication) bool { return t.Info.Mid == "" && !slices.Contains(withdrawn, l.Mid) },
	} {
		for _, line := range lines {
			at := slices.IndexFunc(tracks, func(t *publication) bool { return fits(line, t) && strings.EqualFold(t.Info.Type.String(), line.Kind) })
			if at >= 0 && byMid[line.Mid] == nil {
				byMid[line.Mid], tracks[at].Info.Mid = tracks[at], line.Mid
			}
		}
	}
	return byMid
}

// chooseCodec prefers VP8 for a track that names none, because every subscriber decodes it.
func (t *publication) chooseCodec(line jsep.Line, answered bool) {
	if answered {
		t.Codec = strconv.Itoa(int(line.Codecs[0].PayloadType))
	}
	preferred := slices.IndexFunc(line.Codecs, func(c jsep.Codec) bool { return strings.EqualFold(c.Name, "VP8") })
	t.Codec = cmp.Or(t.Codec, line.Codecs[max(0, preferred)].Name)
}

func (t *publication) offered(line jsep.Line, participant string, audience *forward.Audience) connection.OfferedTrack {
	info, encrypted := t.Info, t.Info.Encryption != lkpb.Encryption_NONE
	codec := line.Codecs[max(0, slices.IndexFunc(line.Codecs, func(c jsep.Codec) bool {
		return strings.EqualFold(c.Name, t.Codec) || strconv.Itoa(int(c.PayloadType)) == t.Codec
	}))]
	o := connection.OfferedTrack{
		ID: info.Sid, Source: sourceOf(info), Muted: info.Muted, Codec: t.Codec, Variants: variantsOf(line),
		Encrypted: encrypted, Audience: audience, NoRED: info.DisableRed || encrypted,
	}
	if t.Backup != nil {
		o.Backup = t.Backup.Codec
	}
	if info.Type == lkpb.TrackType_AUDIO {
		codec.Name = "opus"
		if !info.DisableDtx {
			o.Parameters += ";usedtx=1"
		}
		if info.Stereo {
			o.Parameters += ";stereo=1"
		}
	}
	if !t.Announced {
		info.Simulcast, info.MimeType = len(o.Variants) > 1, line.Kind+"/"+codec.Name
		o.Metadata = lk.TrackMetadata(participant, info)
	}
	return o
}

func sourceOf(t *lkpb.TrackInfo) string {
	return map[lkpb.TrackSource]string{
		lkpb.TrackSource_CAMERA: "camera", lkpb.TrackSource_MICROPHONE: "microphone",
		lkpb.TrackSource_SCREEN_SHARE: "screen", lkpb.TrackSource_SCREEN_SHARE_AUDIO: "screen",
	}[t.Source]
}

// variantsOf names the largest layer h and the smallest l.
func variantsOf(line jsep.Line) map[string]string {
	variants := map[string]string{}
	for i, name := range jsep.RankRIDs(line) {
		if name == "m" && len(line.RIDs) == 2 {
			name = "l"
		}
		if name != "" {
			variants[line.RIDs[i]] = name
		}
	}
	return variants
}

// layers has the declared bitrate and height of each variant.
func (t *publication) layers(rids []string) (bitrates, heights map[string]int) {
	bitrates, heights = map[string]int{}, map[string]int{}
	layers := slices.SortedStableFunc(slices.Values(t.Info.Layers), func(a, b *lkpb.VideoLayer) int { return cmp.Compare(b.Quality, a.Quality) })
	for _, variant := range []string{"h", "m", "l"} {
		if len(layers) > 0 && (variant == "h" || slices.Contains(rids, variant)) {
			bitrates[variant], heights[variant] = int(min(layers[0].Bitrate, 1<<28)), int(min(layers[0].Height, 1<<15))
			layers = layers[1:]
		}
	}
	return bitrates, heights
}
