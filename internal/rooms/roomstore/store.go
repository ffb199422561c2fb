// Package roomstore keeps the records of rooms in the state file, in one form for all routing modes.
package roomstore

import (
	"bytes"
	"fmt"
	"maps"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// Rooms are those of a state file. It is the roomrecord.Disk of a node. With a nil Store it keeps nothing.
type Rooms struct {
	Store *statestore.Store
	// Failed gets the rooms that Each has skipped. It may be nil, and must not use the store.
	Failed func(room.ID)
}

// Update implements roomrecord.Disk.
func (r Rooms) Update(id room.ID, records map[string][]byte) {
	r.Store.Update(statestore.Records, string(id), r.sealed(records))
}

// Replace implements roomrecord.Disk.
func (r Rooms) Replace(id room.ID, records map[string][]byte) {
	r.Store.Replace(statestore.Records, string(id), r.sealed(records))
}

// Each calls visit with the records of each room that is on disk. They are valid only during the call,
// which must not wait for a write. A room over which it panics is skipped, and stays on disk.
func (r Rooms) Each(visit func(id room.ID, records map[string][]byte) error) error {
	return r.Store.Groups(statestore.Records, func(id string, records []statestore.Record) error {
		byName := make(map[string][]byte, len(records))
		for _, record := range records {
			byName[record.Name] = record.Value
		}

		var err error
		panicked := run.Item("stored room", id, func() { err = visit(room.ID(id), r.opened(byName)) })
		if panicked != nil && r.Failed != nil {
			r.Failed(room.ID(id))
		}
		if err != nil {
			return fmt.Errorf("room %s: %w", id, err)
		}
		return nil
	})
}

// Local returns the rooms that do not span nodes.
func (r Rooms) Local() ([]*roomrecord.Stored, error) {
	return r.LocalAmong(func(room.ID) bool { return true })
}

// LocalAmong is Local that decodes only some rooms.
func (r Rooms) LocalAmong(wanted func(room.ID) bool) (rooms []*roomrecord.Stored, err error) {
	err = r.Each(func(id room.ID, records map[string][]byte) error {
		if !wanted(id) || !roomrecord.IsLocal(records) {
			return nil
		}
		stored, err := roomrecord.Decode(id, records)
		rooms = append(rooms, stored)
		return err
	})
	return rooms, err
}

// DropMember removes a peer or a component from a room that does not run.
func (r Rooms) DropMember(id room.ID, member string, at time.Time) error {
	records, err := r.Records(id)
	if err != nil || len(records) == 0 {
		return err
	}
	changes, err := Removal(id, records, member, at)
	if err == nil {
		r.Update(id, changes)
	}
	return err
}

// Removal returns the records to write, so that a room loses a peer or a component. A peer leaves
// the tombstone that refuses its join tokens up to a time.
func Removal(id room.ID, records map[string][]byte, member string, at time.Time) (map[string][]byte, error) {
	stored, err := roomrecord.Decode(id, records)
	if err != nil {
		return nil, err
	}
	e := roomrecord.Edit{
		Record: &roomrecord.Record{Header: roomrecord.Header{ID: id}},
		Caller: roomrecord.Caller{Clock: &roomrecord.Clock{Node: roomrecord.Local}, Now: time.Now()},
	}
	e.Restore(stored)
	p := e.Entry(member)
	if p == nil {
		return roomrecord.WithoutMember(member, func(name string) ([]byte, error) { return records[name], nil })
	}
	if !p.Visible() {
		return map[string][]byte{}, nil
	}
	before := e.Export()
	e.Now = at
	err = e.RemovePeer(member, "")
	changes := e.Export()
	// The other records stay as they are, because Restore has changed them for a room that runs.
	maps.DeleteFunc(changes, func(name string, value []byte) bool { return bytes.Equal(value, before[name]) })
	return changes, err
}

func (r Rooms) reader(id room.ID) func(name string) ([]byte, error) {
	return func(name string) ([]byte, error) { return r.Store.Get(statestore.Records, string(id), name) }
}

// Lag is that of roomrecord.Caller. It does not block.
func (r Rooms) Lag() time.Duration { return r.Store.Lag() }

// Records returns those of one room that are on disk.
func (r Rooms) Records(id room.ID) (map[string][]byte, error) {
	records := map[string][]byte{}
	err := r.Store.Group(statestore.Records, string(id), func(record statestore.Record) error {
		records[record.Name] = bytes.Clone(record.Value)
		return nil
	})
	return r.opened(records), err
}
