package archive

import (
	"fmt"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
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
	reads("the first page", 200, 6)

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
	id := string(room.IDOfName("acme:Maths 5b"))
	a.record("other", "a", 1, Finished)
	b.record(id, "b", 2, Finished)

	if page := archive.List(t.Context(), "", "acme:Maths 5b", 0, 10); page.Total != 1 || page.Recordings[0].Room != id {
		t.Errorf("the search finds %+v", page)
	}
}
