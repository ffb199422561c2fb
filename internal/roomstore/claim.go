package roomstore

import (
	"time"

	"github.com/fjord-media/fjord/internal/roomrecord"
	room "github.com/fjord-media/fjord/internal/roomtype"
)

// Claimed is the result of Claim.
type Claimed struct {
	Local int // rooms that this node is to run
	// Others are the spanning rooms that it leaves to their last owners, by the names of those.
	Others map[string][]room.ID
}

// Claim turns spanning rooms into local ones, for a node whose rooms do not span. Every spanning node has
// every room on its disk, so a node of a cluster takes only those that it has owned last. A node
// without a name has no cluster, and takes all. The caller must flush the store.
func (r Rooms) Claim(name string, now time.Time) (Claimed, error) {
	c := Claimed{Others: map[string][]room.ID{}}
	err := r.Each(func(id room.ID, records map[string][]byte) error {
		if roomrecord.IsLocal(records) {
			c.Local++
			return nil
		}
		if records[roomrecord.EndedRecord] != nil {
			return nil
		}
		switch stored, err := roomrecord.Decode(id, records); {
		case err != nil:
			return err
		case !stored.Visible():
			r.End(stored.Header, now)
		case name == "" || stored.OwnedBy(name):
			c.Local++
			r.Update(id, stored.MakeLocal(now))
		default:
			owner := stored.Home.Value.Name()
			c.Others[owner] = append(c.Others[owner], id)
		}
		return nil
	})
	return c, err
}
