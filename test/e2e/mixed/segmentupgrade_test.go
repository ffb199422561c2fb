//go:build e2e

package mixed

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
	"github.com/fjord-media/fjord/internal/testkit/hlscheck"
	"github.com/fjord-media/fjord/internal/testkit/marks"
	"github.com/fjord-media/fjord/internal/testkit/s3model"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// upgradeLab has a node of the release and one of this build, with a store.
type upgradeLab struct {
	*serviceLab
	older, current *spanlab.Node
	store          *s3model.Store
	endpoint       string
	script         marks.Script
	moves          [][2]time.Time // from and until
}

// An egress keeps its playlist while it moves between the two versions, whichever has begun it.
func TestRollingUpgradeHandsSegmentsOver(t *testing.T) {
	t.Parallel()
	l := startUpgradeLab(t)
	speaker := &marks.Speaker{Sent: l.script.Add}

	l.current.BeginMoves() // so that the room begins on the release
	l.older.MustPostRoom(t, `{"roomId":"talk"}`)
	l.JoinResuming(l.older, "talk", speaker.Microphone("voice"))
	begunByOlder := l.startInStore(l.older, "older")

	l.handOver(l.older, l.current, "older")
	begunByCurrent := l.startInStore(l.current, "current")

	l.handOver(l.current, l.older, "older", "current")
	l.handOver(l.older, l.current, "older", "current")
	speaker.Muted.Store(true)
	l.awaitGrowth("older") // past the last beep
	l.awaitGrowth("current")

	l.expectPlaylists(begunByOlder, map[string]string{"older.m3u8": ".ts"})
	l.expectPlaylists(begunByCurrent, map[string]string{"current.m3u8": ".ts"})
	l.older.Status(http.MethodDelete, "/room/talk", "") // spares the nodes a drain
}

func startUpgradeLab(t *testing.T) *upgradeLab {
	t.Helper()
	testkit.NeedTools(t, "ffmpeg")
	release := testkit.ReleaseBinary(t)
	l := &upgradeLab{serviceLab: newServiceLab(t, 2, "spanning", map[string]string{"FJ_COMPONENTS_USED": "hls recording"}), store: s3model.New(s3model.Kind{})}
	l.endpoint = serveStore(t, l.Clients, l.store)

	l.older, l.current = l.Nodes[0], l.Nodes[1]
	l.older.Binary = release
	l.launch(l.Nodes...)
	l.WaitTrunks(spanlab.Limit)
	return l
}

// startedEgress must have the beeps since a time.
type startedEgress struct {
	request string // that stops or lists it
	since   time.Time
}

func (l *upgradeLab) startInStore(n *spanlab.Node, name string) startedEgress {
	l.t.Helper()
	request := l.startSegments(n, fmt.Sprintf(`{"roomName":"talk","audioOnly":true,"segmentOutputs":[{"playlistName":%q,"segmentDuration":1,%s}]}`, name, s3Field(l.endpoint)))
	l.awaitEgress(n, request, "ACTIVE")
	e := startedEgress{request, time.Now()}
	l.awaitGrowth(name)
	return e
}

func (l *upgradeLab) playlist(key string) *hlscheck.Playlist {
	l.t.Helper()
	text, found := l.store.Object(key)
	if !found {
		return &hlscheck.Playlist{}
	}

	p, err := hlscheck.Parse(string(text))
	if err != nil {
		l.t.Fatalf("%s: %v\n%s", key, err, text)
	}
	return p
}

// awaitGrowth returns when a playlist has two segments that begin after now.
func (l *upgradeLab) awaitGrowth(name string) {
	l.t.Helper()
	began := time.Now()
	testkit.Within(l.t, spanlab.Limit, name+" grows", func() bool {
		time.Sleep(200 * time.Millisecond)
		segments := l.playlist(name + ".m3u8").Segments
		return len(segments) >= 2 && segments[len(segments)-2].Date.After(began)
	})
}

func (l *upgradeLab) handOver(from, to *spanlab.Node, growing ...string) {
	l.t.Helper()
	const starts = `Added component .* of type hls`
	began, before := time.Now(), len(to.Matches(starts))
	to.Request(http.MethodDelete, "/drain", "", nil)
	from.BeginMoves()

	testkit.Within(l.t, spanlab.Limit, to.Name+" has the egresses and the speaker", func() bool {
		return len(to.Matches(starts)) > before && !slices.Contains(slices.Collect(maps.Values(to.Seats("talk"))), from.Name)
	})
	l.moves = append(l.moves, [2]time.Time{began, time.Now().Add(time.Second)})
	for _, name := range growing {
		l.awaitGrowth(name)
	}
}

// expectPlaylists stops an egress. want has the extension of the segments of each playlist.
func (l *upgradeLab) expectPlaylists(e startedEgress, want map[string]string) {
	l.t.Helper()
	l.twirp(l.current, "Egress/StopEgress", e.request, http.StatusOK)
	var list lkpb.ListEgressResponse
	testkit.Within(l.t, spanlab.Limit, "the result has all playlists", func() bool { // a further one may follow the end
		if err := protojson.Unmarshal([]byte(l.awaitEgress(l.current, e.request, "COMPLETE")), &list); err != nil {
			l.t.Fatal(err)
		}
		time.Sleep(200 * time.Millisecond)
		return len(list.Items[0].SegmentResults) >= len(want)
	})
	players := httptest.NewServer(l.store)
	defer players.Close()

	var found []marks.Mark
	formats := map[string]string{}
	for _, result := range list.Items[0].SegmentResults {
		key := path.Base(result.PlaylistLocation)
		p, m := l.playlist(key), avsync.Decode(l.t, players.URL+"/"+s3model.Bucket+"/"+key)
		formats[key] = path.Ext(p.Segments[0].URI)
		isMixed := slices.ContainsFunc(p.Segments, func(s hlscheck.Segment) bool { return path.Ext(s.URI) != formats[key] })
		if !p.Ended || isMixed || len(m.Errors) > 0 {
			l.t.Errorf("%s has the errors %q: %+v", key, m.Errors, p)
		}
		found = append(found, marks.Hear(m.Audio, time.Unix(0, result.StartedAt))...)
	}
	if !maps.Equal(formats, want) {
		l.t.Errorf("the playlists are %v, want %v: %v", formats, want, list.Items[0])
	}
	l.expectBeeps(found, e.since)
}

// expectBeeps allows one loss in each move, because Pion sends nothing while it changes its path.
func (l *upgradeLab) expectBeeps(found []marks.Mark, since time.Time) {
	l.t.Helper()
	lacking := marks.Lacking(found, l.script.Since(since))
	for _, move := range l.moves {
		if i := slices.IndexFunc(lacking, func(m marks.Mark) bool { return m.At.After(move[0]) && m.At.Before(move[1]) }); i >= 0 {
			lacking = slices.Delete(lacking, i, i+1)
		}
	}

	if len(lacking) > 0 {
		l.t.Errorf("the playlists lack %q; the moves were %v", marks.Describe(lacking, found), l.moves)
	}
	if misplaced := marks.Lacking(l.script.Since(time.Time{}), found); len(misplaced) > 0 {
		l.t.Errorf("nobody has sent %q", marks.Describe(misplaced, l.script.Since(time.Time{})))
	}
}
