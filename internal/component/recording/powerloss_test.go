package recording

import (
	"errors"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/testkit/powerloss"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

func TestRecordingSurvivesAPowerLoss(t *testing.T) {
	t.Parallel()
	for _, format := range []string{"msr", "mp4"} {
		t.Run(format, func(t *testing.T) {
			t.Parallel()
			l := newLab(t)
			disk := powerloss.Watch(t, l.kind.Library.Root)
			c := l.record(format)
			l.source("a").Audio(0, time.Second)
			wait.For(t, "the running recording is durable in both folders", func() bool {
				names := l.files("*." + format)
				if len(names) == 0 {
					return false
				}
				name, _ := filepath.Rel(disk.Root, names[0])
				left, report := powerloss.Files(t, disk.Synced()), filepath.Join(filepath.Dir(name), reportName)
				return left[name] != "" && left[name] == left[strings.Replace(name, Folder, KeptFolder, 1)] && strings.Contains(left[report], filepath.Base(name))
			})
			err := c.Stop()
			o := <-l.outcomes
			if err != nil || o.Err != nil {
				t.Fatal(err, o.Err)
			}
			disk.ExpectAllSynced()
			err = l.kind.Library.export(&folder{path: l.kind.Library.Directory("r", o.Part)}, reportName, "chosen/path.json")
			disk.ExpectAllSynced()
			err = errors.Join(err, l.kind.Library.Delete("r", o.Part))
			left := powerloss.Files(t, disk.Synced())
			if err != nil || len(left) > 0 {
				t.Errorf("a power loss brings back %.20q: %v", left, err)
			}
		})
	}
}

func TestFileInAnotherContainerIsDurableBeforeTheFirstIsDeleted(t *testing.T) {
	disk := powerloss.New(t)
	f := &folder{path: disk.Root, open: map[*store.Appender]bool{}}
	file, err := f.createWhole("a.webm", true, func(file *store.Appender) error { return file.Append([]byte("all audio so far")) })
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	disk.ExpectAllSynced()
}

func TestRepairDropsLostFilesFromTheReport(t *testing.T) {
	const report = `{"recording_id":"r","tracks":{"a.msr":{"offset":9007199254740993},"b.msr":{},"c.msr":{}}}`
	for content, want := range map[string]map[string]string{
		"media": {"a.msr": "media", reportName: `{"recording_id":"r","tracks":{"a.msr":{"offset":9007199254740993}}}`},
		"":      {},
	} {
		dir := t.TempDir()
		write := func(name, text string) error { return os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644) }
		err := errors.Join(write(reportName, report), write("a.msr", content), write("b.msr", ""), Repair(dir))
		got := powerloss.Files(t, dir)
		if err != nil || !maps.Equal(got, want) {
			t.Errorf("%q is left: %v", got, err)
		}
	}
}

func TestMediaDoesNotWaitForASync(t *testing.T) {
	t.Parallel()
	l := newLab(t)
	c, first := l.record("mp4"), l.source("a")
	first.Audio(0, time.Second)
	l.await("a", 0, 1) // the first file does wait for the sync of its journal

	stalled, resumed := make(chan struct{}), make(chan struct{})
	stall, resume := sync.OnceFunc(func() { close(stalled); <-resumed }), sync.OnceFunc(func() { close(resumed) })
	defer resume()
	defer durable.Observe(func(file *os.File) {
		if strings.HasPrefix(file.Name(), l.kind.Library.Root) {
			stall()
		}
	})()
	first.Audio(time.Second, 2*time.Second)
	<-stalled
	first.Audio(2*time.Second, 3*time.Second)
	l.source("b").Audio(0, time.Second)
	l.await("a", 0, 150)
	l.await("b", 0, 50)
	resume()
	err := c.Stop()
	if err != nil {
		t.Error(err)
	}
}

func TestImagesAreWrittenByCheckpoints(t *testing.T) {
	l := newLab(t)
	disk, seat := powerloss.Watch(t, l.kind.Library.Root), l.NewSource("a").Seat
	r := &recording{
		seat: seat, sequence: &sequence{kind: l.kind, seat: seat}, problems: component.NewProblems(seat), images: make(chan []byte, maxWaitingImages),
		folder: l.kind.Library.begin("r", "part_1", slog.Default()),
	}
	for range maxWaitingImages + 1 {
		r.stills().Emit([]byte("jpeg"), 0)
	}
	if len(l.files("*")) > 0 || !strings.Contains(seat.Problem().Current, "images are left out") {
		t.Errorf("before the checkpoint: %v, with the problem %+v", l.files("*"), seat.Problem())
	}
	err := r.checkpoint(false)
	got := slices.Compact(slices.Collect(maps.Values(powerloss.Files(t, disk.Named()))))
	if err != nil || len(l.files("image_*.jpeg")) != maxWaitingImages || !slices.Equal(got, []string{"jpeg"}) {
		t.Errorf("%v with %q: %v", l.files("*"), got, err)
	}
}
