package hls

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/spool"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// studio stores streams under the room id "r", a minute apart.
type studio struct {
	*Streams
	t     *testing.T
	began time.Time
}

func newStudio(t *testing.T, sample string) *studio {
	return &studio{storingStreams(t, sample), t, time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)} // after the samples
}

// open returns a stream without segments. The component "" writes no marks.
func (x *studio) open(component string, lives ...int64) *stream {
	s := streamOf(x.t, x.Streams, lives...)
	if component != "" {
		s.component = markOf(component)
	}

	x.began = x.began.Add(time.Minute)
	began := x.began
	s.wallClock = func(at int64) time.Time { return began.Add(time.Duration(at)) }
	return s
}

// expect checks the segments of each listed stream, by what its scope opens.
func (x *studio) expect(numbers ...[]int) []Stored {
	x.t.Helper()
	list := x.ListStored("r")
	if len(list) != len(numbers) {
		x.t.Fatalf("the streams are %+v, want %v", list, numbers)
	}
	for i, s := range list {
		expectStored(x.t, x.Streams, s.Scope, numbers[i]...)
	}
	return list
}

func (x *studio) delete(s Stored, want error) {
	x.t.Helper()
	if err := x.DeleteStored("r", s.ID); !errors.Is(err, want) {
		x.t.Fatalf("the deletion gives %v, want %v", err, want)
	}
}

func (x *studio) write(name, text string) {
	x.t.Helper()
	if err := os.WriteFile(filepath.Join(x.storedFolder("r"), name), []byte(text), 0o644); err != nil {
		x.t.Fatal(err)
	}
}

func (x *studio) has(name string) bool {
	_, err := os.Lstat(filepath.Join(x.storedFolder("r"), name))
	return err == nil
}

func TestEachComponentHasItsOwnStream(t *testing.T) {
	x := newStudio(t, "")
	addSegments(x.open("a", 10), 2)
	first := x.expect([]int{0, 1})[0]

	addSegments(x.open("b", 10), 1)
	addSegments(x.open("c", 20), 1)
	addSegments(x.open("c", 30, 20), 2) // after a restart and a merge
	list := x.expect([]int{0, 1}, []int{2}, []int{3, 4, 5})
	if list[0].ID != first.ID || list[1].Duration != 4*time.Second || list[1].Ended.Sub(list[1].Started) != 4*time.Second {
		t.Errorf("the streams are %+v, and the first was %+v", list, first)
	}
	expectStored(t, x.Streams, 10, 0, 1, 2)
	expectStored(t, x.Streams, AnyLife, 0, 1, 2, 3, 4, 5)

	id, extent := Measure(x.storedFolder("r"), store.Entry{Component: "b"})
	size := len(content(diskFile(x.storedFolder("r"), spool.SegmentName(2)), 0)) + len(testHeader.Data)
	if id != list[1].ID || extent != (store.Extent{Duration: 4 * time.Second, Size: int64(size)}) || x.StoredSize("r", id) != extent.Size {
		t.Errorf("the second stream is reported as %s with %+v", id, extent)
	}
	if id, _ := Measure(x.storedFolder("r"), store.Entry{Component: "without media"}); id != "" {
		t.Errorf("a component without media has the stream %s", id)
	}
	for _, id := range []string{"", "0", "zz", "-" + first.ID[1:], "+" + first.ID, "0000000000000001", "000000000000000a"} {
		if _, found := x.FindStored("r", id); found {
			t.Errorf("%q names a stream", id)
		}
	}
}

// Backends keep the ids, so those of the samples must never change.
func TestIDsOfEveryFormat(t *testing.T) {
	for sample, want := range map[string]struct {
		numbers [][]int
		ids     string
	}{
		"recording-1":  {[][]int{{0, 1}}, "2d506eb5037c2a1f"},
		"recording-2":  {[][]int{{0}, {1}}, "40df6d62695cc30b 6271ec2ff36c5275"},
		"stream-ids-1": {[][]int{{0}, {1}}, "5f83ad426c96bb3b 1cf903a55d73fbe1"},
	} {
		x := newStudio(t, sample)
		x.expect(want.numbers...)
		addSegments(x.open("later", 1797858330000000), 1) // of the room of the samples' last stream

		var ids []string
		for _, s := range x.expect(append(want.numbers, []int{2})...)[:len(want.numbers)] {
			ids = append(ids, s.ID)
		}
		if got := strings.Join(ids, " "); got != want.ids {
			t.Errorf("%s has the ids %s, want %s", sample, got, want.ids)
		}
	}
}

func TestSampleWithMarksIsWhatIsWritten(t *testing.T) {
	text, err := os.ReadFile("../../../testdata/formats/stream-ids-1/" + spool.MediaName)
	segments, _ := readPlaylist(string(text))
	if err != nil || string(storedText(segments)) != string(text) || segments[0].component != markOf("a") {
		t.Errorf("%v: it became\n%s", err, storedText(segments))
	}
}

func TestStreamsWithoutMarksAreOneForEachRoom(t *testing.T) {
	x := newStudio(t, "")
	for _, lives := range [][]int64{{10}, {10}, {20}, {30, 20}} {
		addSegments(x.open("", lives...), 1)
	}
	list := x.expect([]int{0, 1}, []int{2, 3})

	if id, _ := Measure(x.storedFolder("r"), store.Entry{Component: "interrupted", Began: x.began}); id != list[1].ID {
		t.Errorf("a stream that an upgrade has interrupted is reported as %q, want %s", id, list[1].ID)
	}
}

func TestDirectoryOfAnotherServerIsOneStream(t *testing.T) {
	ids := map[string]bool{}
	for _, files := range []map[string]string{
		{spool.IndexName: "one", "video.m4s": "media"},
		{spool.IndexName: "another", "video.m4s": "media"},
		{spool.MediaName: "#EXTINF:2.5,\n" + spool.SegmentName(0), spool.SegmentName(0): "media"},
		{spool.MediaName: "#EXTINF:2.6,\n" + spool.SegmentName(0), spool.SegmentName(0): "media"},
	} {
		x := newStudio(t, "")
		for name, text := range files {
			x.write(name, text)
		}

		list := x.ListStored("r")
		if len(list) != 1 || ids[list[0].ID] || time.Since(list[0].Ended) > time.Hour || x.StoredSize("r", list[0].ID) != 5 {
			t.Fatalf("%v has the streams %+v", files, list)
		}
		ids[list[0].ID] = true
		for name, text := range files {
			if got := content(x.OpenStored("r", list[0].Scope, name), 0); got != text {
				t.Errorf("%s is served as %q", name, got)
			}
		}
		if x.delete(list[0], nil); x.has(".") {
			t.Errorf("%v is not deleted", files)
		}
	}
}

func TestPartThatIsStoredApartHasItsOwnID(t *testing.T) {
	x := newStudio(t, "")
	addSegments(x.open("a", 10), 1)
	addSegments(x.open("a", 10), 1)
	whole := x.expect([]int{0, 1})[0]

	segments, _ := readStored(x.storedFolder("r"))
	x.write(spool.MediaName, string(storedText(segments[1:])))
	part := x.expect([]int{1})[0]

	x.write(spool.MediaName, string(storedText(segments))) // the beginning has followed it
	if found, _ := x.FindStored("r", part.ID); part.ID == whole.ID || found.ID != whole.ID {
		t.Errorf("the part is %s, and later finds %q; the whole is %s", part.ID, found.ID, whole.ID)
	}
}

func TestStreamStaysWholeThroughAnUpgrade(t *testing.T) {
	x := newStudio(t, "")
	addSegments(x.open("", 10), 1)
	before := x.open("", 20)
	before.first = before.next
	addSegments(before, 2)

	continued := func(previous state) []*segment {
		segments, _ := readStored(x.storedFolder("r"))
		previous.claim(segments, []int64{20}, markOf("a"))
		return slices.DeleteFunc(segments, func(o *segment) bool { return o.component == 0 })
	}
	if own := continued(before.state()); len(own) != 2 || own[0].number != 1 {
		t.Errorf("the component has %d segments, want its own 2", len(own))
	}

	other := newStudio(t, "")
	other.began = x.began
	elsewhere := other.open("a", 20) // it has used the same numbers on another node
	addSegments(elsewhere, 3)
	if own := continued(elsewhere.state()); len(own) > 0 {
		t.Errorf("a component that moves here takes %d segments of an earlier stream", len(own))
	}
}

func TestDeletionLeavesTheOtherStreams(t *testing.T) {
	x := newStudio(t, "recording-1")
	addSegments(x.open("a", 10), 2)
	addSegments(x.open("b", 20), 1)
	list := x.expect([]int{0, 1}, []int{2, 3}, []int{4})

	x.delete(list[1], nil)
	x.delete(list[1], fs.ErrNotExist)
	rest := x.expect([]int{0, 1}, []int{4})
	expectStored(t, x.Streams, list[1].Scope)
	expectStored(t, x.Streams, AnyLife, 0, 1, 4)
	if rest[0].ID != list[0].ID || rest[1].ID != list[2].ID || x.has(spool.SegmentName(2)) || x.has(spool.InitName(1)) {
		t.Errorf("the streams are %+v, or the files have stayed", rest)
	}

	x.delete(list[2], nil)
	addSegments(x.open("c", 30), 3) // with the numbers of the deleted ones
	expectStored(t, x.Streams, list[1].Scope)
	expectStored(t, x.Streams, list[2].Scope)

	for _, s := range x.expect([]int{0, 1}, []int{2, 3, 4}) {
		x.delete(s, nil)
	}
	if x.Survey(t.Context(), nil); x.has(".") || len(x.catalog.byFolder)+len(x.folders.held) > 0 {
		t.Error("the directory, its page or its lock has stayed")
	}
}

func TestInterruptedDeletionCanBeRepeated(t *testing.T) {
	x := newStudio(t, "stream-ids-1")
	first := x.ListStored("r")[0]
	s, e := x.find("r", first.ID)
	if err := s.removeMedia(x.storedFolder("r"), e); err != nil {
		t.Fatal(err)
	}

	x.delete(first, nil)
	x.expect([]int{1})
}

func TestDeletionWhileTheRoomStreamsAgain(t *testing.T) {
	for _, stored := range []int{0, 2} { // segments of the live stream by then
		x := newStudio(t, "stream-ids-1")
		live := x.open("live", 30)
		x.begin("r", live)
		addSegments(live, stored)

		for _, s := range x.expect([]int{0}, []int{1}) {
			unlisted, err := x.beginDeletion("r", s.ID)
			if err != nil {
				t.Fatal(err)
			}
			if settle(live); <-unlisted != nil {
				t.Fatal("the playlist is not rewritten")
			}
			expectStored(t, x.Streams, s.Scope)
		}
		x.expect()

		addSegments(live, 3-stored)
		x.suspend("r", live)
		x.expect([]int{2, 3, 4})
		expectStored(t, x.Streams, AnyLife, 2, 3, 4)
	}
}

func TestJournalsDecideTheStateOfAStream(t *testing.T) {
	x := newStudio(t, "stream-ids-1")
	list := x.ListStored("r")
	expectState := func(s Stored, open, uploading bool) {
		t.Helper()
		if found, _ := x.FindStored("r", s.ID); found.Open != open || found.Uploading != uploading {
			t.Errorf("%+v, want open %t and uploading %t", found, open, uploading)
		}
	}

	x.write("upload.json", `{"version":6,"component":"b","local":true}`)
	expectState(list[0], false, false)
	expectState(list[1], true, false)
	x.delete(list[0], ErrInUse) // the node that continues the other stream reads the playlist
	x.expect([]int{0}, []int{1})

	x.write("upload.json", `{"version":6,"component":"a","closed":true}`)
	x.write("upload.json.progress", "1")
	expectState(list[0], false, true)
	expectState(list[1], false, false)

	x.write("upload-2.json", "damaged")
	expectState(list[1], false, true)
	if x.delete(list[0], nil); x.has("upload.json") || x.has("upload.json.progress") || !x.has("upload-2.json") {
		t.Error("the deletion must cancel the stream's own upload, and no other")
	}
}

func TestStreamBeginsOnlyAfterADeletion(t *testing.T) {
	var locks folderLocks
	unlock := locks.lock("r")
	locks.lock("other")()

	entered, enter := context.WithCancel(t.Context())
	go func() {
		locks.lock("r")()
		enter()
	}()
	if time.Sleep(20 * time.Millisecond); entered.Err() != nil {
		t.Error("two hold the lock")
	}
	unlock()
	unlock()
	<-entered.Done()
}
