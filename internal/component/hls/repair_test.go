package hls

import (
	"maps"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/fjord-media/fjord/internal/component/storage/spool"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/seekablebuffer"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/component/media/mp4"
	"github.com/fjord-media/fjord/internal/testkit/powerloss"
)

// fragment has half a second of video.
func fragment(t *testing.T) []byte {
	var b seekablebuffer.Buffer
	p := fmp4.Part{Tracks: []*fmp4.PartTrack{{ID: 1, Samples: []*fmp4.Sample{{Duration: 45000, Payload: []byte("frame")}}}}}
	err := p.Marshal(&b)
	if err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// playsAfterRepair returns the seconds of a playlist, and checks that its files have them.
func playsAfterRepair(t *testing.T, folder, prefix, suffix string) (seconds float64) {
	t.Helper()
	err := Repair(folder)
	if err != nil {
		t.Fatal(err)
	}
	files := powerloss.Files(t, folder)
	text, listed := files[prefix+spool.MediaName+suffix]
	if !listed {
		if len(files) > 0 {
			t.Fatalf("without a playlist: %q", files)
		}
		return 0
	}
	if !parse(t, text).Ended || !strings.HasSuffix(files[prefix+spool.IndexName+suffix], spool.MediaName) {
		t.Fatalf("the playlists are incomplete: %q", files)
	}
	segments, _ := readPlaylist(text)
	for _, s := range segments {
		size := len(files[spool.SegmentName(s.number)])
		if size == 0 || size != int(math.Round(2*s.duration))*len(fragment(t)) || files[spool.InitName(s.init)] != "init" {
			t.Fatalf("segment %d has %d bytes for %v s: %q", s.number, size, s.duration, files)
		}
		seconds += s.duration
	}
	return seconds
}

func TestStoredStreamSurvivesAPowerLoss(t *testing.T) {
	for _, own := range [][2]string{{"", ""}, {"upload.json.", ".own"}} {
		disk, prefix, suffix := powerloss.New(t), own[0], own[1]
		s := testStream(t, disk.Root, streamOptions{persistent: true})
		list := s.disk.playlists[0]
		list.path, list.indexPath = filepath.Join(disk.Root, prefix+spool.MediaName+suffix), filepath.Join(disk.Root, prefix+spool.IndexName+suffix)
		for i := range 26 { // two segments of the greatest length
			c := mp4.Chunk{Data: fragment(t), Duration: 0.5, At: int64(i) * 5e8, EndsSegment: i%13 == 12}
			if i == 0 {
				c.Header = testHeader
			}
			s.add(c)
			settle(s)
			for _, image := range []string{disk.Synced(), disk.Named()} {
				lost := s.elapsed - playsAfterRepair(t, image, prefix, suffix)
				if lost > 2 {
					t.Fatalf("a power loss after %v s costs %v s", s.elapsed, lost)
				}
			}
		}
		disk.ExpectAllSynced()
	}
}

// The end of a playlist is overwritten in place, so a power loss can leave any beginning of it.
func TestRepairOfATornEnd(t *testing.T) {
	folder := t.TempDir()
	s := testStream(t, folder, streamOptions{persistent: true})
	s.add(mp4.Chunk{Data: fragment(t), Duration: 0.5, Header: testHeader, EndsSegment: true})
	s.add(mp4.Chunk{Data: fragment(t), Duration: 0.5, At: 5e8})
	s.add(mp4.Chunk{Data: fragment(t), Duration: 0.5, At: 10e8})
	settle(s)
	whole := powerloss.Files(t, folder)
	for _, c := range []struct {
		name    string
		lost    int // bytes
		seconds float64
	}{
		{spool.MediaName, 3, 1.5}, {spool.MediaName, len(endList) + 9, 0.5},
		{spool.SegmentName(1), 3, 1}, {spool.SegmentName(1), len(fragment(t)) + 3, 0.5}, {spool.SegmentName(1), 2 * len(fragment(t)), 0.5},
	} {
		image := t.TempDir()
		err := os.CopyFS(image, os.DirFS(folder))
		if err == nil {
			err = os.Truncate(filepath.Join(image, c.name), int64(len(whole[c.name])-c.lost))
		}
		got := playsAfterRepair(t, image, "", "")
		if err != nil || got != c.seconds {
			t.Errorf("%+v: %v s play: %v", c, got, err)
		}
	}
}

func TestRepairLeavesTheStreamOfAnotherServer(t *testing.T) {
	for _, playlist := range []string{spool.MediaName, "video.m3u8"} {
		folder := t.TempDir()
		want := map[string]string{spool.IndexName: "#EXTM3U\n" + playlist, playlist: "#EXTM3U\n#EXTINF:6,\n" + spool.SegmentName(0), spool.SegmentName(0): "media"}
		for name, text := range want {
			err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o644)
			if err != nil {
				t.Fatal(err)
			}
		}
		err := Repair(folder)
		got := powerloss.Files(t, folder)
		if err != nil || !maps.Equal(got, want) {
			t.Errorf("%q is left: %v", got, err)
		}
	}
}

func TestViewersDoNotWaitForASync(t *testing.T) {
	folder, stalled, resume := t.TempDir(), make(chan struct{}), make(chan struct{})
	stall := sync.OnceFunc(func() { close(stalled); <-resume })
	defer durable.Observe(func(file *os.File) {
		if strings.HasPrefix(file.Name(), folder) {
			stall()
		}
	})()
	s := testStream(t, folder, streamOptions{persistent: true})
	var disk sync.WaitGroup
	disk.Go(func() { _ = s.disk.Run(t.Context()) })
	for i := range 32 {
		addPart(s, mp4.Chunk{EndsSegment: i%8 == 7})
		<-stalled
	}
	p := fetchPlaylist(t, s, "")
	if p == nil || len(p.Segments) != 4 || content(s.open(t.Context(), spool.SegmentName(3), nil)) == "" {
		t.Errorf("while the disk stalls, viewers get %+v", p)
	}
	close(resume)
	s.disk.Close()
	disk.Wait()
}
