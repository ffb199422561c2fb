package hls

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"

	"github.com/fjord-media/fjord/internal/component/storage/spool"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/component/media/mp4"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// durationTolerance is by how many seconds a playlist may misstate a segment without a repair.
const durationTolerance = 0.1

// Repair makes the playlists of an interrupted stream agree with the media that has reached the disk.
// Only the newest segment of a playlist can differ, because each earlier one was synced at its end.
func Repair(folder string) error {
	entries, err := os.ReadDir(folder)
	var media []string
	playlists := map[string]string{} // with their indexes
	segments, plays := 0, false
	for _, e := range entries {
		name := filepath.Join(folder, e.Name())
		kind, isMedia := parseMediaName(e.Name())
		// The playlists of an upload have a prefix and a suffix, see store.Upload.Playlist.
		prefix, suffix, isPlaylist := strings.Cut(strings.Replace(e.Name(), spool.IndexName, spool.MediaName, 1), spool.MediaName)
		switch {
		case isMedia && isEmpty(e):
			err = errors.Join(err, store.RemoveIfPresent(name))
		case isMedia:
			media = append(media, name)
			if !kind.init {
				segments++
			}
		case isPlaylist && !strings.HasSuffix(suffix, durable.DraftSuffix):
			playlists[prefix+spool.MediaName+suffix] = prefix + spool.IndexName + suffix
		}
	}
	for name, index := range playlists {
		listed, failure := repairPlaylist(filepath.Join(folder, name), filepath.Join(folder, index))
		err, plays = errors.Join(err, failure), plays || listed
	}
	if err == nil && !plays && segments <= 1 { // the stream ended before it had stored its first part
		for _, name := range media {
			err = errors.Join(err, store.RemoveIfPresent(name))
		}
	}
	return cmp.Or(err, durable.SyncFolder(folder))
}

// repairPlaylist reports whether a playlist has segments left. Otherwise it deletes it, and its index.
func repairPlaylist(name, index string) (listed bool, _ error) {
	text, err := os.ReadFile(name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	summary, _ := os.ReadFile(index) // it may not have been written yet
	if len(text) > 0 && !bytes.Contains(text, []byte(versionMark)) || len(summary) > 0 && !bytes.Contains(summary, []byte(spool.MediaName)) {
		return true, nil // another server has written it, and the interrupted stream had not begun to continue it
	}
	segments, err := readPlaylist(string(text))
	if err != nil {
		return false, err
	}
	damaged := !strings.HasSuffix(string(text), "\n"+endList) || strings.Count(string(text), endList) > 1
	last := len(segments) - 1
	if last >= 0 && !segments[last].missing {
		file := filepath.Join(filepath.Dir(name), spool.SegmentName(segments[last].number))
		seconds, err := mp4.RepairSegment(file)
		switch {
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, mp4.ErrNoFragment):
			segments, damaged = segments[:last], true
			err = store.RemoveIfPresent(file)
		case err == nil && math.Abs(seconds-segments[last].duration) > durationTolerance:
			segments[last].duration, damaged = seconds, true
		}
		if err != nil {
			return true, err
		}
	}
	switch {
	case len(segments) == 0:
		return false, cmp.Or(store.RemoveIfPresent(name), store.RemoveIfPresent(index))
	case damaged:
		return true, durable.WriteFile(name, storedText(segments), 0o644)
	}
	return true, durable.Sync(name) // a killed process leaves its last writes in the kernel's cache
}

func isEmpty(e fs.DirEntry) bool {
	info, err := e.Info()
	return err == nil && info.Size() == 0
}
