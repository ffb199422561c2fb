package statestore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// A killed process leaves its writes in the page cache, so only a power loss would show these options.
func TestCommitsAreSynced(t *testing.T) {
	s := open(t, t.TempDir(), "", 1)
	if s.disk.db.NoSync || s.disk.db.NoGrowSync {
		t.Errorf("NoSync = %t, NoGrowSync = %t", s.disk.db.NoSync, s.disk.db.NoGrowSync)
	}
	must(t, s.Close(t.Context()))
}

// holdCommits makes each commit wait for its result. It reaches the disk only with nil.
func holdCommits(s *Store) chan<- error {
	results, commit := make(chan error), s.commit
	s.commit = func(b batch) error {
		if err := <-results; err != nil {
			return err
		}
		return commit(b)
	}
	return results
}

func TestLatestWriteWinsThroughAFailedCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, t.TempDir(), "", 1)
		reads := func(when, group, want string) {
			t.Helper()
			synctest.Wait()
			if got, err := s.Get(Records, group, ""); string(got) != want || err != nil {
				t.Errorf("%s: %q (%v), want %q", when, got, err, want)
			}
		}
		s.Put(Records, "dropped", "", []byte("stored"))
		must(t, s.Flush(t.Context()))
		results := holdCommits(s)
		s.Put(Records, "a", "", []byte("old"))
		reads("during a commit", "a", "old")
		s.Put(Records, "a", "", []byte("new"))
		s.Drop(Records, "dropped")
		reads("behind a commit", "a", "new")
		reads("behind a commit", "dropped", "")
		results <- syscall.EIO
		reads("after a failure", "a", "new")
		if err := s.Err(); !errors.Is(err, syscall.EIO) {
			t.Errorf("the store reports %v", err)
		}

		s.Put(Records, "late", "", []byte("queued during the retry"))
		close(results)
		synctest.Wait()
		if got := contents(t, s); len(got) != 2 || got["a/"] != "new" || got["late/"] == "" {
			t.Errorf("on disk: %v", got)
		}
		must(t, s.Close(t.Context()))
	})
}

func TestUnfinishedWritesAreNotAcknowledged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, t.TempDir(), "", 1)
		results := holdCommits(s)
		s.Put(Records, "a", "", []byte("1"))
		synctest.Wait()
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if err := s.Await(ctx, Records, "a"); !errors.Is(err, ErrNotStored) {
			t.Errorf("after the caller's deadline: %v", err)
		}
		time.AfterFunc(time.Millisecond, func() { results <- syscall.EIO })
		if err := s.Close(t.Context()); !errors.Is(err, ErrNotStored) {
			t.Errorf("a stop that loses a write: %v", err)
		}
	})
}

func TestGroupsAreReadWholeAndWaitOnlyForThemselves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, t.TempDir(), "", 1)
		s.Update(Records, "a", map[string][]byte{"x": {1}, "y": {2}})
		s.Put(Records, "b", "", []byte{3})
		s.Drop(Keys, "leaves an empty table")
		must(t, s.Flush(t.Context()))
		var got []string
		for _, table := range []Table{Records, Keys} {
			must(t, s.Groups(table, func(group string, records []Record) error {
				got = append(got, fmt.Sprint(group, len(records)))
				return nil
			}))
		}
		if !slices.Equal(got, []string{"a2", "b1"}) {
			t.Errorf("groups with their sizes: %q", got)
		}
		results := holdCommits(s)
		s.Drop(Records, "a")
		synctest.Wait()
		if err := s.Await(t.Context(), Records, "b"); err != nil {
			t.Errorf("during the commit of another group: %v", err)
		}
		close(results)
		must(t, s.Close(t.Context()))
	})
}
