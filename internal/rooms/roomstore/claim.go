package roomstore

import (
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// Claimed is the result of Claim.
type Claimed struct {
	Local int // rooms that this node is to run
	Taken int // those of them that spanned nodes until now
	// Copies are the spanning rooms that it leaves to their last owners.
	Copies map[room.ID]Copy
}

// Copy is a spanning room that another node has owned last.
type Copy struct {
	Life, Owned int64 // as in Status
	Owner       string
}

// Claim turns spanning rooms into local ones, for a node whose rooms do not span. Every spanning node has
// every room on its disk, so a node of a cluster takes only those that it has owned last. A node
// without a name has no cluster, and takes all. The caller must sync the store.
func (r Rooms) Claim(name string, now time.Time) (Claimed, error) {
	c := Claimed{Copies: map[room.ID]Copy{}}
	err := r.Each(func(id room.ID, records map[string][]byte) error {
		if roomrecord.IsLocal(records) {
			c.Local++
			return nil
		}
		if records[roomrecord.EndedRecord] != nil {
			return nil
		}
		stored, err := roomrecord.Decode(id, records)
		if err != nil {
			return err
		}
		switch own := name == "" || stored.OwnedBy(name); {
		case !stored.Visible(), own && stored.Transient():
			r.End(stored.Header, now)
		case own:
			c.Local++
			c.Taken++
			r.Update(id, stored.MakeLocal(name == ""))
		case !stored.Persistent(now):
			r.Replace(id, nil)
		default:
			c.Copies[id] = Copy{stored.Life.At.Time, stored.Home.At.Time, stored.Home.Value.Name()}
		}
		return nil
	})
	return c, err
}

// Status is what a disk has of a room id. The zero value is nothing. It crosses between nodes as JSON.
type Status struct {
	Life  int64
	Owned int64 `json:",omitzero"` // when the room last got an owner
	Local bool  `json:",omitzero"` // the node runs the room without spanning, or is about to
	Ended bool  `json:",omitzero"`
}

// Status also sees the writes that are queued.
func (r Rooms) Status(id room.ID) (Status, error) {
	h, err := r.Header(id)
	if err != nil || h.ID == "" {
		return Status{}, err
	}
	// A spanning node may take a purge back until it has made a tombstone of it.
	ended := h.Over(h.Life.At) || !h.Visible() && h.Home.Value == ""
	return Status{Life: h.Life.At.Time, Owned: h.Home.At.Time, Local: h.Home.Value == roomrecord.Local, Ended: ended}, nil
}

// Header reads that of a room or of its tombstone. It is zero if the disk has neither.
func (r Rooms) Header(id room.ID) (roomrecord.Header, error) {
	if h, found := r.Ended(id); found {
		return h, nil
	}
	record, err := r.reader(id)(roomrecord.HeaderRecord)
	if err != nil {
		return roomrecord.Header{}, err
	}
	return roomrecord.DecodeHeader(record)
}

// DropCopy deletes a Copy, unless a local room has taken its id.
func (r Rooms) DropCopy(id room.ID) error {
	return r.Store.DropIf(statestore.Records, string(id), roomrecord.HeaderRecord, func(header []byte) bool {
		return !roomrecord.IsLocal(map[string][]byte{roomrecord.HeaderRecord: header})
	})
}
