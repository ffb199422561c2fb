package hls

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/component/media/mp4"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// segmentStore brings the segments of a catalog to the destination. One goroutine at a time uses it.
type segmentStore struct {
	*catalog
	fillerInit *int   // the number of the first filler that it has stored, which names their init segment
	storedInit string // the key of the init segment that it has stored last
}

// storeSegment uses the second prefix if the requested name belongs to another object, and from then on.
func (s *segmentStore) storeSegment(ctx context.Context, e entry) error {
	if e.filler {
		if s.fillerInit == nil {
			s.fillerInit = &e.number
		}
		e.init = *s.fillerInit
	}

	e.apart = s.current().Apart
	size, err := s.sendSegment(ctx, e)
	isTaken := errors.Is(err, store.ErrChanged)
	if !e.apart && (isTaken || store.Refused(err)) {
		e.apart = true
		size, err = s.sendSegment(ctx, e)
	}
	if err != nil {
		return err
	}

	s.noteStored(e, size, isTaken)
	if !s.local { // a run on another disk will need all segments
		// After a crash, only the manifest says that a segment without a file is stored. On a full disk, the removal helps.
		_ = s.writeManifest()
		_ = os.Remove(filepath.Join(s.upload.Folder(), segmentName(e.number)))
	}
	return nil
}

func (s *segmentStore) sendSegment(ctx context.Context, e entry) (size int64, err error) {
	names := s.names()
	init := store.Object{File: initName(e.init), Key: names.key(names.initName(e))}
	segment := store.Object{File: segmentName(e.number), Key: names.key(names.segmentName(e))}
	if size = s.sizeOf(segment.File); e.filler {
		if init.Data, segment.Data, err = s.fill(e); err != nil {
			return 0, err
		}
		size = int64(len(segment.Data))
	}

	if !s.Transport && init.Key != s.storedInit && !s.hasStoredInit(e) {
		if err := s.sendNew(ctx, init, e.apart); err != nil {
			return 0, err
		}
	}
	s.storedInit = init.Key
	return size, s.sendNew(ctx, segment, e.apart)
}

// hasStoredInit spares a request that a store may refuse as a replacement.
func (s *segmentStore) hasStoredInit(e entry) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	sharesInit := func(other entry) bool { return other.stored && other.init == e.init && other.apart == e.apart }
	return slices.ContainsFunc(s.list, sharesInit) || slices.ContainsFunc(s.aside, sharesInit)
}

// sendNew stores an object once. If its key is unique to this egress, an object there is from an earlier attempt.
func (c *catalog) sendNew(ctx context.Context, o store.Object, unique bool) error {
	isPresent := func() (bool, error) {
		_, _, err := c.upload.Fetch(ctx, o.Key)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, store.ErrUnreadable) {
			return false, nil
		}
		return err == nil, err
	}

	if isFirst := c.current().Wrote == 0; c.KeepExisting && isFirst && !unique { // a store may ignore the condition
		if present, err := isPresent(); err != nil {
			return err
		} else if present {
			return store.ErrChanged
		}
	}

	_, err := c.upload.Send(ctx, o, store.Condition{Absent: unique || c.KeepExisting})
	if unique && store.Refused(err) {
		if present, _ := isPresent(); present {
			return nil
		}
	}
	if unique && errors.Is(err, store.ErrChanged) {
		return nil
	}
	return err
}

func (s *segmentStore) fill(e entry) (init, segment []byte, err error) {
	s.mu.Lock()
	filler, zero := s.filler, s.state.Zero
	s.mu.Unlock()

	segment, err = filler.Segment(time.Duration(e.from()-zero)*time.Millisecond, time.Duration(e.until()-zero)*time.Millisecond)
	if err != nil || !s.Transport {
		return filler.Init, segment, err
	}

	transport, err := mp4.NewTransport(filler.Init)
	if err == nil {
		segment, err = transport.Convert(segment, true)
	}
	return nil, segment, err
}

func (s *segmentStore) noteStored(stored entry, size int64, wasTaken bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state.Apart = s.state.Apart || stored.apart
	s.state.Renamed = s.state.Renamed || (wasTaken && s.state.Wrote == 0)

	e := s.find(stored.number)
	if e == nil { // a filler that the entries of another run have just replaced
		return
	}
	if !e.stored {
		s.state.Size += size
	}
	e.stored, e.init, e.apart = true, stored.init, stored.apart
	if s.local { // the playlist is new on this disk, so no player counts on its beginning
		e.skipped = false
	}
}
