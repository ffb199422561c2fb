package livekit

import (
	"errors"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/internal/jsep"
)

// A client names a backup codec in a track's add_track. When subscribed_quality_update first enables that
// codec, the client sends another add_track with the track's sid, and offers an m-line. Later updates stop
// and restart the backup, which keeps its m-line.

const (
	// SDKs ignore an update for a track whose publication they have not finished. So the request for a
	// backup is repeated, with a delay that doubles from firstReminder to lastReminder.
	firstReminder, lastReminder = time.Second, 16 * time.Second
	// lostRequestWait is above the 10 s after which livekit-client withdraws the m-line of a main track without a response.
	lostRequestWait = 12 * time.Second
)

// backup is the second codec of a publication.
type backup struct {
	Codec   string
	Layers  []*lkpb.VideoLayer
	Highest string       // the variant in the last update; empty: none
	Asked   bool         // an update has enabled it
	Line    *publication // nil before its add_track
}

// backupLine is nil if the client has not added a backup.
func (t *publication) backupLine() *publication {
	if t.Backup == nil {
		return nil
	}
	return t.Backup.Line
}

func (p *publications) backupLines() (lines []*publication) {
	for _, t := range p.Tracks {
		if line := t.backupLine(); line != nil {
			lines = append(lines, line)
		}
	}
	return lines
}

// addBackup takes an add_track with a sid. The Go SDK leaves its type and its layers out.
func (p *publications) addBackup(r *lkpb.AddTrackRequest) {
	t, line := p.find(r.Sid), &publication{CID: r.Cid, Requested: time.Now(), Info: &lkpb.TrackInfo{Sid: r.Sid, Type: lkpb.TrackType_VIDEO}}
	switch {
	case t == nil:
		p.refuse(r, line, lkpb.RequestResponse_NOT_FOUND, "the participant has no track with this sid")
	case t.Backup == nil || len(r.SimulcastCodecs) == 0 || codecName(r.SimulcastCodecs[0]) != t.Backup.Codec:
		line.Info.Type = t.Info.Type
		p.refuse(r, line, lkpb.RequestResponse_UNSUPPORTED_TYPE, "the track was not published with this backup codec")
	case proto.Size(r) > maxTrackRequest:
		p.refuseLarge(r, line)
	case t.Backup.Line != nil && t.Backup.Line.CID == r.Cid:
		p.confirm(r.Cid, t)
	default:
		if old := t.Backup.Line; old != nil && old.Info.Mid != "" {
			p.withdraw(old)
		}
		t.Backup.Line, line.Info.Layers = line, layersOf(r.SimulcastCodecs[0], r.Layers, t.Backup.Layers)
		p.confirm(line.CID, t)
		p.rematch()
	}
}

// offeredBackup describes the m-line of a backup. With answered, the client already sends with its first codec.
func (p *publications) offeredBackup(t *publication, line jsep.Line, answered bool) connection.OfferedTrack {
	if answered && !t.Backup.Line.Announced && !p.call.features.Pion && !strings.EqualFold(line.Codecs[0].Name, t.Backup.Codec) {
		p.call.socket.reconnect(errors.New("it sends a backup in another codec, because its offer came before its add_track"))
	}
	return connection.OfferedTrack{BackupOf: t.Info.Sid, Variants: variantsOf(line)}
}

// backupPublished follows a negotiation. It repeats the last update, because a new sender starts all its layers.
func (p *publications) backupPublished(t *publication) {
	line, track := t.backupLine(), p.publisher().Track(t.Info.Sid)
	if line == nil || line.Info.Mid == "" || line.Announced || track == nil || track.Backup() == nil {
		return
	}
	rids := []string{"l"}
	if len(line.Info.Layers) > 2 {
		rids = []string{"l", "m"}
	}
	bitrates, heights := line.layers(rids)
	for _, v := range track.Backup().Variants() {
		v.SetBitrate(bitrates[v.RID()])
		forward.SetHeight(v, heights[v.RID()])
	}
	line.Announced, t.Backup.Asked = true, true
	p.tellLayers(t)
}

// followBackup sends an update if the subscribers' need has changed.
func (p *publications) followBackup(sid string) {
	t, highest := p.find(sid), p.publisher().BackupWanted(sid)
	if t == nil || t.Backup == nil || t.Backup.Highest == highest {
		return
	}
	starts := t.Backup.Highest == ""
	t.Backup.Highest, t.Backup.Asked = highest, true
	p.tellLayers(t)
	if starts {
		p.remind(t, firstReminder)
	}
}

func (p *publications) remind(t *publication, delay time.Duration) {
	if t.Backup.Line != nil || delay > lastReminder {
		return
	}
	p.call.session.After(delay, func() {
		if p.find(t.Info.Sid) == t && t.Backup.Line == nil && t.Backup.Highest != "" {
			p.tellLayers(t)
			p.remind(t, 2*delay)
		}
	})
}

// expectBackups follows a resume. No SDK repeats an add_track that was lost with its websocket, although
// it keeps the m-line. Nothing else shows which track that m-line carries, so the client must publish again.
func (p *publications) expectBackups() {
	missing := func(t *publication) bool { return t.Backup != nil && t.Backup.Asked && t.Backup.Line == nil }
	p.resumes++
	if !slices.ContainsFunc(p.Tracks, missing) {
		return
	}
	resumes := p.resumes
	p.call.session.After(lostRequestWait, func() {
		if p.resumes == resumes && p.call.socket.send != nil && p.Unclaimed && slices.ContainsFunc(p.Tracks, missing) {
			p.call.socket.reconnect(errors.New("its add_track for a backup codec was lost"))
		}
	})
}
