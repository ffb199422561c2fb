package statestore

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	bolt "go.etcd.io/bbolt"
)

func backupOf(t *testing.T, s *Store) []byte {
	t.Helper()
	backup, size, err := s.Backup()
	must(t, err)
	file, err := io.ReadAll(backup)
	must(t, errors.Join(err, backup.Close()))
	if int64(len(file)) != size {
		t.Fatalf("%d of %d bytes", len(file), size)
	}
	return file
}

const sampleEvents = 300

func eventValue(name string) []byte { return bytes.Repeat([]byte("event "+name+";"), 30) }

// withEvents returns an open store with one room and sampleEvents events.
func withEvents(t *testing.T) *Store {
	s := open(t, t.TempDir(), "", 1)
	s.Put(Records, "room", "", []byte("its options"))
	events := map[string][]byte{}
	for i := range sampleEvents {
		events[fmt.Sprint(i)] = eventValue(fmt.Sprint(i))
	}
	s.Update(Events, "stream", events) // in one commit, so that no free page has an event
	must(t, s.Sync(t.Context()))
	return s
}

// restoredEvents starts from a file under the node's own name, which must have the room and only intact events.
func restoredEvents(t *testing.T, file []byte) (events int, gap bool) {
	t.Helper()
	o := options(folderWith(t), "", 1)
	must(t, os.WriteFile(filepath.Join(o.Base, Folder, o.fileName()), file, fileMode))
	s, err := Open(o)
	must(t, err)
	must(t, s.Groups(Events, func(group string, records []Record) error {
		for _, r := range records {
			if group == GapGroup {
				gap = true
			} else if events++; !bytes.Equal(r.Value, eventValue(r.Name)) {
				t.Errorf("event %q is %q", r.Name, r.Value)
			}
		}
		return nil
	}))
	if got := contents(t, s); got["room/"] != "its options" {
		t.Errorf("rooms: %v", got)
	}
	must(t, errors.Join(s.Close(t.Context()), Verify(s.Path())))
	return events, gap
}

// overwrite changes a text in a file that may be open.
func overwrite(t *testing.T, path, text string) {
	content, err := os.ReadFile(path)
	must(t, err)
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	must(t, err)
	_, err = file.Write(bytes.ReplaceAll(content, []byte(text), bytes.ToUpper([]byte(text))))
	must(t, errors.Join(err, file.Close()))
}

func TestBackupHasOnlyLiveRecords(t *testing.T) {
	s := withEvents(t)
	s.Put(Records, "deleted", "", bytes.Repeat([]byte("personal"), 10000))
	s.Put(Events, "expired", "0", []byte("personal"))
	must(t, s.Sync(t.Context()))
	s.Drop(Records, "deleted")
	s.Delete(Events, "expired", "0")
	must(t, s.Sync(t.Context()))
	file := backupOf(t, s)
	left, _ := os.ReadDir(filepath.Dir(s.Path()))
	if events, gap := restoredEvents(t, file); events != sampleEvents || !gap || len(left) != 1 || bytes.Contains(file, []byte("personal")) || bytes.Contains(file, []byte("expired")) {
		t.Errorf("%d events, gap %t, files %v, or a deleted record", events, gap, left)
	}

	must(t, os.RemoveAll(filepath.Dir(s.Path())))
	if events, _ := restoredEvents(t, backupOf(t, s)); events != sampleEvents {
		t.Errorf("the backup of a deleted file has %d events", events)
	}
	must(t, s.Close(t.Context()))
}

func TestBackupOfADamagedFile(t *testing.T) {
	s := withEvents(t)
	overwrite(t, s.Path(), "event 77;")
	if events, gap := restoredEvents(t, backupOf(t, s)); events != sampleEvents-1 || !gap {
		t.Errorf("%d events, gap %t", events, gap)
	}
	overwrite(t, s.Path(), "its options")
	if _, _, err := s.Backup(); !errors.Is(err, ErrUnreadable) {
		t.Errorf("with a damaged room: %v", err)
	}
	must(t, s.Close(t.Context()))
}

func TestDamageToEventsCostsOnlyThose(t *testing.T) {
	s := withEvents(t)
	must(t, s.Close(t.Context()))
	whole, err := os.ReadFile(s.Path())
	must(t, err)
	if events, gap := restoredEvents(t, whole); events != sampleEvents || gap {
		t.Errorf("without damage: %d events, gap %t", events, gap)
	}
	random, size := rand.New(rand.NewPCG(1, 2)), os.Getpagesize()
	for _, damage := range []func(page []byte){
		func(page []byte) { clear(page) },
		func(page []byte) { page[bytes.LastIndex(page, []byte("event "))]++ },
		func(page []byte) { page[16+4+16*random.IntN(3)+random.IntN(12)] ^= 0x41 }, // the position or size of a record
	} {
		for range 4 {
			file := bytes.Clone(whole)
			at := bytes.Index(file, eventValue(fmt.Sprint(random.IntN(sampleEvents)))) / size * size
			damage(file[at : at+size])
			if events, gap := restoredEvents(t, file); events < sampleEvents-size/200 || !gap {
				t.Errorf("page at %d: %d events, gap %t", at, events, gap)
			}
		}
	}
}

func TestDamagedStructureIsRepaired(t *testing.T) {
	header := edited(t, bolt.Options{}, func(*bolt.Tx) error { return nil })
	other := bytes.Clone(header)
	clear(header[:512])
	clear(other[os.Getpagesize():][:512])
	for name, file := range map[string][]byte{"free pages": withUsedPageFree(t), "first header": header, "second header": other} {
		s, _, err := restore(t, file)
		must(t, err)
		if got := len(contents(t, s)); got != 200 {
			t.Errorf("%s: %d records", name, got)
		}
		must(t, errors.Join(s.Close(t.Context()), Verify(s.Path())))
	}
}

func TestConvertedFileToleratesDamagedEvents(t *testing.T) {
	file, err := os.ReadFile("../../../testdata/formats/events-1/backup.db")
	must(t, err)
	if _, _, err = restore(t, bytes.ReplaceAll(file, []byte("marks/"), []byte("Marks/"))); !errors.Is(err, ErrUnreadable) {
		t.Errorf("version 1 has one checksum: %v", err)
	}
	s, _, err := restore(t, file)
	must(t, err)
	if gap, err := s.Get(Events, GapGroup, GapName); gap == nil {
		t.Errorf("a backup of version 1 has no gap: %v", err)
	}
	must(t, s.Close(t.Context()))
	overwrite(t, s.Path(), "marks/")
	must(t, open(t, filepath.Dir(filepath.Dir(s.Path())), "", 1).Close(t.Context()))
}
