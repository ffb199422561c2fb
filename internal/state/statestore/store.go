// Package statestore keeps a node's state in one bbolt file.
//
// A record has a table, a group and a name. A group is the unit that callers wait for and drop, such
// as a room with its peers. Writes never block: one goroutine commits all queued writes in one
// transaction, so the file always has a state that the process had. A caller that must not
// acknowledge a change before it is on disk calls Await.
//
// A nil *Store is a node without a disk. It stores nothing, and Await succeeds.
package statestore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/fjord-media/fjord/internal/base/diskspace"
	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/base/run"
)

// Table names a bucket of the file. docs/develop/formats.md lists them.
type Table string

// The tables.
const (
	Keys        Table = "keys"
	Records     Table = "replicas" // of rooms, in every routing mode
	Revocations Table = "revocations"
	Events      Table = "events"
	Connections Table = "connections"
	Tombstones  Table = "tombstones"
	Shared      Table = "shared" // see package sharedrecord
	Clock       Table = "clock"
	Outcomes    Table = "outcomes" // of recordings, until they are reported
	Messages    Table = "messages" // which ones the last stop has lost
	// LocalRoomsV1 is empty once package roomstore has converted a file of version 1.
	LocalRoomsV1 Table = "rooms"
)

// separator ends the group in a key, so a group must not contain it.
const separator = "\x00"

const (
	// stallLimit is how long a commit may take before the disk counts as stalled. It is below the
	// timeout of a request that another node has passed on.
	stallLimit = 2 * time.Second
	// retryPeriod is the interval between commits that fail while no caller waits.
	retryPeriod = time.Second
)

// ErrNotStored says that a change exists only in memory. The error that wraps it names the cause.
// The Store keeps trying to write the change.
var ErrNotStored = errors.New("the change is not stored on disk")

// Store is an open state file.
type Store struct {
	disk   *disk
	path   string
	log    *slog.Logger
	writer *run.Group
	wake   chan struct{} // one value is enough: the writer takes all that is queued
	commit func(batch) error

	created bool // by this start, because the node had no file

	volume  diskspace.Disk
	problem atomic.Pointer[error] // the last that watch has found, until the disk has recovered

	clock   clock
	sealing sealing

	backups sync.Mutex // one copy at a time bounds their memory

	gathering sync.RWMutex // taken before mu; see Together

	mu      sync.Mutex
	queued  batch
	writing batch         // nil between commits
	began   time.Time     // of that commit
	ended   chan struct{} // closed and replaced after each commit
	commits uint64        // counts the attempts that have begun
	written uint64        // the last attempt that has succeeded
	failed  uint64        // the last attempt that has failed
	writes  Writes
}

func newStore(db *bolt.DB, path string, log *slog.Logger, on machine.Machine) *Store {
	s := &Store{
		disk: newDisk(db, path), path: path, log: log, wake: make(chan struct{}, 1), queued: batch{}, ended: make(chan struct{}),
		writer: run.NewGroup(context.Background(), "state", log), volume: diskspace.Disk{Machine: on, Folder: filepath.Dir(path)},
	}
	s.commit = func(b batch) error {
		if err := on.AwaitDisk(); err != nil {
			return err
		}
		return s.disk.commit(b)
	}
	s.restoreClock()
	s.writer.GoCritical("writer", s.write)
	s.writer.GoRestarting("disk space", s.watch)
	return s
}

// Path is that of the file, or "" without one.
func (s *Store) Path() string {
	if s == nil {
		return ""
	}
	return s.path
}

// Created reports whether this start has created the file.
func (s *Store) Created() bool { return s != nil && s.created }

// Put queues a record. The caller must not change the value afterwards.
func (s *Store) Put(table Table, group, name string, value []byte) {
	s.queue(groupKey{table, group}, func(c *change) { c.records[name] = value })
}

// Delete queues the removal of a record.
func (s *Store) Delete(table Table, group, name string) { s.Put(table, group, name, nil) }

// Drop queues the removal of all records of a group.
func (s *Store) Drop(table Table, group string) { s.Replace(table, group, nil) }

// Update queues several records of a group, which reach the disk together. A nil value deletes one.
func (s *Store) Update(table Table, group string, records map[string][]byte) {
	s.queue(groupKey{table, group}, func(c *change) { c.apply(&change{records: records}) })
}

// Replace is Drop and Update, which reach the disk together.
func (s *Store) Replace(table Table, group string, records map[string][]byte) {
	s.queue(groupKey{table, group}, func(c *change) { c.apply(&change{dropped: true, records: records}) })
}

// Together has all that queue queues reach the disk in one commit. No commit begins meanwhile, so queue must not block.
func (s *Store) Together(queue func()) {
	if s != nil {
		s.gathering.RLock()
		defer s.gathering.RUnlock()
	}
	queue()
}

func (s *Store) queue(key groupKey, edit func(*change)) {
	if s == nil {
		return
	}
	healthy := s.editQueued(key, edit)
	if healthy {
		s.wakeWriter()
	}
}

// editQueued reports whether the last commit succeeded.
func (s *Store) editQueued(key groupKey, edit func(*change)) (healthy bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	edit(s.queued.of(key))
	return s.writes.Failure == nil
}

func (s *Store) wakeWriter() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// Await returns when all that was queued for a group is on disk, at once if nothing is. ErrNotStored.
func (s *Store) Await(ctx context.Context, table Table, group string) error {
	key := groupKey{table, group}
	return s.await(ctx, func(b batch) bool { return b[key] != nil }, s.stall)
}

// Flush is Await for all groups.
func (s *Store) Flush(ctx context.Context) error {
	return s.await(ctx, func(b batch) bool { return len(b) > 0 }, s.stall)
}

// Sync is Flush for a start, whose conversion of many rooms may take longer than a request could wait.
func (s *Store) Sync(ctx context.Context) error {
	return s.await(ctx, func(b batch) bool { return len(b) > 0 }, func() error { return nil })
}

func (s *Store) await(ctx context.Context, concerns func(batch) bool, stall func() error) error {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	attempt := s.commits
	if concerns(s.queued) {
		attempt++
		s.wakeWriter()
	} else if !concerns(s.writing) {
		return nil
	}
	for s.written < attempt {
		if s.failed >= attempt {
			return reason.Errorf(ErrNotStored, "%w", s.writes.Failure)
		}
		err := s.awaitCommit(ctx, stall)
		if err != nil {
			return reason.Errorf(ErrNotStored, "%w", err)
		}
	}
	return nil
}

// awaitCommit releases s.mu until a commit ends, or for a moment.
func (s *Store) awaitCommit(ctx context.Context, stall func() error) error {
	err := stall()
	if err != nil {
		return err
	}
	ended := s.ended
	s.mu.Unlock()
	defer s.mu.Lock()
	select {
	case <-ended:
	case <-time.After(stallLimit / 8):
	case <-ctx.Done():
		return fmt.Errorf("the write to %s has not finished in time", s.path)
	}
	return nil
}

// stall is called with s.mu held.
func (s *Store) stall() error {
	if s.writing == nil || run.Silence(s.began) < stallLimit {
		return nil
	}
	return fmt.Errorf("the disk has not finished a write to %s within %s", s.path, stallLimit)
}

// Err is why changes do not reach the disk at present, or nil.
func (s *Store) Err() error {
	if s == nil {
		return nil
	}
	err := s.writeError()
	if err != nil {
		return err
	}
	return s.disk.check() // an idle node has no commit that would notice
}

func (s *Store) writeError() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return errors.Join(s.stall(), s.writes.Failure)
}

func (s *Store) write(ctx context.Context) error {
	var retry <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-s.wake:
		case <-retry:
		}
		retry = nil
		if s.writeQueued() != nil {
			retry = time.After(retryPeriod)
		}
	}
}

func (s *Store) writeQueued() error {
	next := s.beginCommit()
	if next == nil {
		return nil
	}

	err := s.commit(next)

	before := s.endCommit(next, err)
	s.logChange(before, err)
	return err
}

// beginCommit takes the queued changes, or returns nil if there are none.
func (s *Store) beginCommit() batch {
	s.gathering.Lock()
	defer s.gathering.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	next := s.queued
	if len(next) == 0 {
		return nil
	}
	s.saveClock(next, false)
	s.queued = batch{}
	s.writing = next
	s.began = time.Now()
	s.commits++
	return next
}

// endCommit records the result of a commit, and returns the failure of the previous one.
func (s *Store) endCommit(next batch, err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.writes.Failure
	s.writing = nil
	s.writes.count(time.Since(s.began), err)
	if err == nil {
		s.written = s.commits
	} else {
		s.failed = s.commits
		s.queued = next.followedBy(s.queued)
	}
	if err == nil && len(s.queued) > 0 { // queue has not woken the writer during a failure
		s.wakeWriter()
	}
	close(s.ended)
	s.ended = make(chan struct{})
	return before
}

func (s *Store) logChange(before, now error) {
	switch {
	case before == nil && now != nil:
		s.log.Error("cannot write the state file; calls continue, and changes of persistent rooms get 503", "file", s.path, "error", now)
	case before != nil && now == nil:
		s.log.Info("The state file is written again", "file", s.path)
	}
}

// Get returns a record, or nil. It sees queued writes. The caller must not change the value.
func (s *Store) Get(table Table, group, name string) (value []byte, err error) {
	if s == nil {
		return nil, nil
	}
	key := groupKey{table, group}
	value, found := s.lockAndFindPending(key, name)
	if found {
		return value, nil
	}
	return s.read(key, name)
}

func (s *Store) lockAndFindPending(key groupKey, name string) ([]byte, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pending(key, name)
}

// DropIf is Drop for a group one of whose records passes a test. No other write comes between the two.
func (s *Store) DropIf(table Table, group, name string, test func(value []byte) bool) (err error) {
	if s == nil {
		return nil
	}
	key := groupKey{table, group}
	s.mu.Lock()
	defer s.mu.Unlock()
	value, found := s.pending(key, name)
	if !found {
		value, err = s.read(key, name)
	}
	if value != nil && test(value) {
		s.queued.of(key).apply(&change{dropped: true})
		s.wakeWriter()
	}
	return err
}

// pending is called with s.mu held.
func (s *Store) pending(key groupKey, name string) ([]byte, bool) {
	if value, found := s.queued[key].get(name); found {
		return value, true
	}
	return s.writing[key].get(name)
}

func (s *Store) read(key groupKey, name string) (value []byte, err error) {
	err = s.disk.view(func(tx *bolt.Tx) error {
		if bucket := tx.Bucket([]byte(key.table)); bucket != nil {
			value = bytes.Clone(bucket.Get([]byte(key.group + separator + name)))
		}
		return nil
	})
	return value, err
}

// Record is one value of a group. Value is valid only during the call that receives it.
type Record struct {
	Name  string
	Value []byte
}

// Groups calls visit for each group of a table that is on disk, with its records sorted by name. It
// stops at the first error, which it reports as damage to the file.
func (s *Store) Groups(table Table, visit func(group string, records []Record) error) error {
	if s == nil {
		return nil
	}
	err := s.disk.view(func(tx *bolt.Tx) error { return walk(tx.Bucket([]byte(table)), visit) })
	if err != nil {
		return damaged(s.path, fmt.Errorf("table %s: %w", table, err))
	}
	return nil
}

// Group is Groups for the records of one group.
func (s *Store) Group(table Table, group string, visit func(Record) error) error {
	if s == nil {
		return nil
	}
	prefix := []byte(group + separator)
	err := s.disk.view(func(tx *bolt.Tx) (err error) {
		bucket := tx.Bucket([]byte(table))
		if bucket == nil {
			return nil
		}
		cursor := bucket.Cursor()
		for key, value := cursor.Seek(prefix); bytes.HasPrefix(key, prefix) && err == nil; key, value = cursor.Next() {
			if name := string(key[len(prefix):]); !strings.HasSuffix(name, sealSuffix) {
				err = visit(Record{name, value})
			}
		}
		return err
	})
	if err != nil {
		return damaged(s.path, fmt.Errorf("table %s: %w", table, err))
	}
	return nil
}

// HasRecords reports whether a table has a record on disk.
func (s *Store) HasRecords(table Table) (found bool) {
	if s == nil {
		return false
	}
	_ = s.disk.view(func(tx *bolt.Tx) error { // fails only after Close
		if bucket := tx.Bucket([]byte(table)); bucket != nil {
			first, _ := bucket.Cursor().First()
			found = first != nil
		}
		return nil
	})
	return found
}

func walk(bucket *bolt.Bucket, visit func(group string, records []Record) error) error {
	if bucket == nil {
		return nil
	}
	var current string
	var records []Record
	err := bucket.ForEach(func(key, value []byte) (err error) {
		group, name, _ := strings.Cut(string(key), separator)
		if strings.HasSuffix(name, sealSuffix) {
			return nil
		}
		if group != current && len(records) > 0 {
			err = visit(current, records)
			records = records[:0]
		}
		current = group
		records = append(records, Record{name, value})
		return err
	})
	if err != nil || len(records) == 0 {
		return err
	}
	return visit(current, records)
}

// Close writes what is queued, and releases the file unless the disk is stalled.
func (s *Store) Close(ctx context.Context) error {
	if s == nil {
		return nil
	}
	lost := s.Flush(ctx)
	if lost == nil && s.Err() == nil {
		s.queueFinalClock()
		_ = s.Flush(ctx) // an earlier time only delays expiries after the next start
	}
	err := s.writer.StopAndWait(ctx)
	if err == nil {
		err = s.disk.close()
	}
	return errors.Join(lost, err)
}

func (s *Store) queueFinalClock() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.saveClock(s.queued, true)
}

// Refusal is the ErrNotStored of a node that has no state file, for the ErrUnavailable of Open. It is nil for nil.
func Refusal(unavailable error) error {
	if unavailable == nil {
		return nil
	}
	return reason.Errorf(ErrNotStored, "%w; set FJ_RESOURCES_BASE_PATH to a writable folder", unavailable)
}
