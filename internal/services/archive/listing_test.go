package archive

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"time"

	"fmt"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

func TestRequestsReadOnlyTheirRecordings(t *testing.T) {
	archive, a, b, _, _ := threeNodes(t)
	for i := range 100 {
		a.record(fmt.Sprint("room", i%2), fmt.Sprint("a", i), int64(i), Finished)
		b.record("other", fmt.Sprint("b", i), int64(i), Finished)
	}
	a.record("small", "only", 1, Uploading)
	reads := func(request string, names, files int) {
		t.Helper()
		if named, described := a.named+b.named, a.described+b.described; named > names || described > files {
			t.Errorf("%s read %d names and the files of %d recordings, want at most %d and %d", request, named, described, names, files)
		}
		a.named, a.described, b.named, b.described = 0, 0, 0, 0
	}
	ctx := t.Context()

	_, err := archive.Get(ctx, "other", "b7")
	expect(t, "get", err, nil)
	reads("get", 0, 2)

	expect(t, "delete", archive.Delete(ctx, "room1", "a7", false), nil)
	reads("delete", 0, 5)

	if page := archive.List(ctx, "small", "", 0, 10); page.Total != 1 || page.Recordings[0].State != Uploading {
		t.Errorf("a room's list: %+v", page)
	}
	reads("a room's list", 1, 1)

	if page := archive.List(ctx, "", "", 0, 3); page.Total != 200 || len(page.Recordings) != 3 {
		t.Errorf("the first page: %+v", page)
	}
	reads("the first page", 6, 6)

	if page := archive.List(ctx, "room0", "", 48, 5); len(page.Recordings) != 2 || page.Recordings[1].Part != "a0" {
		t.Errorf("the last page: %+v", page)
	}
	reads("the last page", 50, 2)

	if page := archive.List(ctx, "", "MAL", 0, 10); page.Total != 1 || page.Recordings[0].Room != "small" {
		t.Errorf("the search finds %+v", page)
	}
}

func TestSearchTakesTheNameOfARoom(t *testing.T) {
	archive, a, b, _, _ := threeNodes(t)
	id := string(room.IDOfName("", "acme:Maths 5b"))
	a.record("other", "a", 1, Finished)
	b.record(id, "b", 2, Finished)

	if page := archive.List(t.Context(), "", "acme:Maths 5b", 0, 10); page.Total != 1 || page.Recordings[0].Room != id {
		t.Errorf("the search finds %+v", page)
	}
}

func TestSearchListsAnExactMatchFirst(t *testing.T) {
	archive, a, b, _, _ := threeNodes(t)
	archive.Routed = true
	b.record("weekly", "oldest", 1, Finished)
	b.stream("weekly")
	for i, n := range []*testNode{a, b, a} {
		room := fmt.Sprint("team-weekly-", i)
		n.record(room, "part", int64(2+i), Finished)
		n.stream(room)
	}
	a.stream("other")
	a.stream("weekly") // a copy

	var rooms []string
	for offset := 0; offset < 4; offset += 2 {
		page := archive.List(t.Context(), "", "Weekly", offset, 2)
		for _, r := range page.Recordings {
			rooms = append(rooms, fmt.Sprint(r.Room, " of ", page.Total))
		}
	}
	if want := []string{"weekly of 4", "team-weekly-2 of 4", "team-weekly-1 of 4", "team-weekly-0 of 4"}; !slices.Equal(rooms, want) {
		t.Errorf("the recordings are %v", rooms)
	}
	if page := archive.ListStreams(t.Context(), "Weekly", 0, 1); page.Total != 4 || page.Streams[0].Room != "weekly" {
		t.Errorf("the streams are %+v", page)
	}
}

func TestStreamsHaveDatesAndSizes(t *testing.T) {
	archive, a, b, c, _ := threeNodes(t)
	archive.Routed, c.err = true, nodes.ErrSilent
	for i, n := range []*testNode{a, b} {
		n.stream(n.Name)
		index := filepath.Join(n.Streams, n.Name, "index.m3u8")
		expect(t, "writing", cmp.Or(os.WriteFile(index, make([]byte, 10+i), 0o600), os.Chtimes(index, time.Time{}, time.Unix(int64(100+i), 0))), nil)
	}

	describe := func(ctx context.Context) (text string) {
		page := archive.ListStreams(ctx, "", 0, 5)
		for _, s := range page.Streams {
			text += fmt.Sprintln(s.Room, s.Node, s.Ended.Unix(), s.Size)
		}
		return text + fmt.Sprint(page.Total, " without ", page.Missing[0].Node)
	}
	if got := describe(t.Context()); got != "b b 101 11\na a 100 10\n2 without c" {
		t.Error(got)
	}
	if got := describe(project.Only(t.Context(), "acme_paaaaaaaaaa")); got != "0 without c" {
		t.Error("a project gets", got)
	}
}
