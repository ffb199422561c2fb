// Package sharedrecord keeps small records that outlive their rooms, such as egresses, on every node.
//
// A node stores a change in its state file, and sends it to the others. A reader first fetches the
// records that differ on other nodes, so it also sees what its node has missed. For readers that cannot
// wait for that, Open registers the set with the node's nodes.CatchUp.
package sharedrecord

import (
	"context"
	"encoding/json"
	"hash/crc32"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// Record is a value whose copies merge to the same result in any order.
type Record[T any] interface {
	ID() string
	// Group is what readers select records by. It never changes.
	Group() string
	Merged(T) T
	Expired(now time.Time) bool
}

// Options configure a Set.
type Options struct {
	Store    *statestore.Store
	NoStore  error // the statestore.Refusal of every change that this node is asked for; nil: none
	Nodes    nodes.Cluster
	Registry *Registry // may be nil
	Logger   *slog.Logger
	// Changed, if set, follows each change of a record. It must not block, and not use the set.
	Changed func()
	// KeepsDeletions makes the tombstones of a Table last for good, for rows that must never come back.
	KeepsDeletions bool
	// Transient records expire within hours. Their loss is no problem of a node, and delays no removal.
	Transient bool
	// Bulky lets a node that is behind copy the other kinds first.
	Bulky bool
	// BeforeCopy, if set, precedes each copy of the whole set from another node. Its result follows one that succeeds.
	BeforeCopy func(ctx context.Context, node string) (copied func(), _ error)
}

// Set is one node's copy of the records of one kind.
type Set[T Record[T]] struct {
	kind    string
	options Options

	// changing has a value from the read to the write of a Table.Change.
	changing chan struct{}

	mu      sync.Mutex
	records map[string]entry[T]
	index   index
	digests digests
	buckets [buckets][]string // the ids in each
	unsent  map[string]bool
	// unreadable are the stored records that no key opens. They stay on disk until a copy replaces them.
	unreadable map[string]bool
}

type entry[T any] struct {
	value T
	sum   uint32 // of its JSON
	terms []string
}

// exchange is the request between nodes. The response has the selected records whose checksums differ, by id.
type exchange[T any] struct {
	Changed []T               `json:"changed,omitempty"`
	Wanted  *Selection        `json:"wanted,omitempty"`
	Known   map[string]uint32 `json:"known,omitempty"`
	// The response begins behind the id After, and ends with the record with which it reaches Limit bytes. 0: no limit.
	After string `json:"after,omitempty"`
	Limit int    `json:"limit,omitzero"`
}

// Open reads the stored records of a kind, and seals them with the current key.
func Open[T Record[T]](kind string, o Options) (*Set[T], error) {
	s := &Set[T]{
		kind: kind, options: o, changing: make(chan struct{}, 1),
		records: map[string]entry[T]{}, index: index{}, unsent: map[string]bool{}, unreadable: map[string]bool{},
	}
	var (
		stored  []T
		dropped []string
	)
	err := o.Store.Group(statestore.Shared, kind, func(r statestore.Record) error {
		_ = run.Item(kind, r.Name, func() {
			var value T
			text, ok := o.Store.Unseal(r.Value)
			isReadable := ok && json.Unmarshal(text, &value) == nil
			switch {
			case isReadable:
				stored = append(stored, value)
			case o.Transient:
				dropped = append(dropped, r.Name)
			default:
				o.Logger.Warn("Cannot read a stored record, because the key that sealed it is no longer accepted", "kind", kind, "id", r.Name)
				s.unreadable[r.Name] = true
			}
		})
		return nil
	})
	for _, id := range dropped {
		o.Store.Delete(statestore.Shared, kind, id)
	}
	s.receive(stored)
	o.Registry.add(kind, s, o.Bulky)
	return s, err
}

// Request is the name of the request that Serve handles.
func (s *Set[T]) Request() string { return "shared_" + s.kind }

func (s *Set[T]) countUnreadable() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.unreadable)
}

// Put merges a change, and returns the result. It does not block; Send passes the change on.
func (s *Set[T]) Put(change T) T {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unsent[change.ID()] = true
	return s.merge(change)
}

// merge is called with s.mu held.
func (s *Set[T]) merge(value T) T {
	value, changed := s.mergeInMemory(value)
	if changed {
		s.store(value.ID())
	}
	return value
}

func (s *Set[T]) mergeInMemory(value T) (merged T, changed bool) {
	old, known := s.records[value.ID()]
	if known {
		value = old.value.Merged(value)
	}
	sum := checksum(value)
	if known && sum == old.sum {
		return value, false
	}
	e := entry[T]{value, sum, termsOf(value)}
	s.index.replace(value.ID(), old.terms, e.terms)
	if known {
		s.digests.toggle(value.ID(), old.sum)
	} else {
		b := bucketOf(value.ID())
		s.buckets[b] = append(s.buckets[b], value.ID())
	}
	s.digests.toggle(value.ID(), sum)
	s.records[value.ID()] = e
	delete(s.unreadable, value.ID())
	if s.options.Changed != nil {
		s.options.Changed()
	}
	return value, true
}

func checksum(value any) uint32 {
	text, _ := json.Marshal(value) // records are plain data
	return crc32.ChecksumIEEE(text)
}

// seal returns nil for a node without a disk.
func (s *Set[T]) seal(value T) []byte {
	if s.options.Store == nil {
		return nil
	}
	text, _ := json.Marshal(value) // records are plain data
	return s.options.Store.Seal(text)
}

// store queues the write that makes the disk agree with the memory about a record. s.mu is held.
func (s *Set[T]) store(id string) {
	e, known := s.records[id]
	if !known {
		s.options.Store.Delete(statestore.Shared, s.kind, id)
		return
	}
	s.options.Store.Put(statestore.Shared, s.kind, id, s.seal(e.value))
}

// commit merges a change only after it is on disk, and its caller sends it after that, so that no node
// ever has one that is refused with statestore.ErrNotStored.
func (s *Set[T]) commit(ctx context.Context, change T) error {
	if s.options.NoStore != nil {
		return s.options.NoStore
	}

	sealed := s.seal(change)
	s.queue(change, sealed)
	err := s.options.Store.Await(ctx, statestore.Shared, s.kind)
	s.settle(change, sealed, err == nil)
	return err
}

// queue does not write a change over a value that wins against it, such as an acknowledged deletion.
func (s *Set[T]) queue(change T, sealed []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	old, known := s.records[change.ID()]
	if !known || checksum(old.value.Merged(change)) != old.sum {
		s.options.Store.Put(statestore.Shared, s.kind, change.ID(), sealed)
	}
}

// settle merges a change that is on disk, and queues the value that the record has now.
func (s *Set[T]) settle(change T, sealed []byte, written bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	id := change.ID()
	if written {
		s.mergeInMemory(change)
	}
	// Another change of the record may have been queued meanwhile. The store skips a value that its file has.
	if written && s.records[id].sum == checksum(change) {
		s.options.Store.Put(statestore.Shared, s.kind, id, sealed)
	} else {
		s.store(id)
	}
}

func (s *Set[T]) receive(values []T) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, value := range values {
		_ = run.Item(s.kind, "", func() {
			if value.ID() != "" {
				s.merge(value)
			}
		})
	}
}

// Expire deletes the records whose time is over.
func (s *Set[T]) Expire(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	terms, shrunk := map[string]bool{}, map[int]bool{}
	for id, e := range s.records {
		_ = run.Item(s.kind, id, func() {
			if e.value.Expired(now) {
				delete(s.records, id)
				s.digests.toggle(id, e.sum)
				delete(s.unsent, id)
				s.options.Store.Delete(statestore.Shared, s.kind, id)
				shrunk[bucketOf(id)] = true
				for _, term := range e.terms {
					terms[term] = true
				}
			}
		})
	}

	// Many records of one term expire together, so each list is read only once.
	isGone := func(id string) bool {
		_, known := s.records[id]
		return !known
	}
	for b := range shrunk {
		s.buckets[b] = slices.DeleteFunc(s.buckets[b], isGone)
	}
	for term := range terms {
		s.index.remove(term, isGone)
	}
}

// Send passes this node's changes to the nodes that respond.
func (s *Set[T]) Send(ctx context.Context) {
	var changed []T
	s.mu.Lock()
	for id := range s.unsent {
		changed = append(changed, s.records[id].value)
	}
	clear(s.unsent)
	s.mu.Unlock()
	s.send(ctx, changed)
}

func (s *Set[T]) send(ctx context.Context, changed []T) {
	for args := range changesInPages(changed) {
		replies := s.options.Nodes.AskAll(ctx, s.Request(), args)
		if r := s.options.Registry; r != nil {
			r.CatchUp.Sent(s.Request(), replies)
		}
	}
}

// Serve handles the request of another node.
func (s *Set[T]) Serve(ctx context.Context, args []byte) ([]byte, error) {
	var request exchange[T]
	if err := json.Unmarshal(args, &request); err != nil {
		return nil, err
	}

	s.receive(request.Changed)
	if err := s.acknowledge(ctx, request.Changed); err != nil {
		return nil, err
	}

	var differing []T
	if request.Wanted != nil {
		differing = s.selected(*request.Wanted, func(id string, own uint32) bool {
			sum, known := request.Known[id]
			return id > request.After && (!known || sum != own)
		})
	}
	page, _ := encodePage(differing, request.Limit)
	return page, nil
}
