package roomrecord

import (
	"cmp"
	"math"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// forever is the Retention.Until of a room with Config.Persistent.
const forever = math.MaxInt64

// Retention is why a room is persistent, apart from Peer.Keyed.
type Retention struct {
	Life  Stamp // it ends with this life
	Until int64 // in Unix milliseconds, when the last invitation expires
}

// mergeRetention follows the merge of the lives.
func (h *Header) mergeRetention(o Header) bool {
	before := *h
	h.OnDisks = max(h.OnDisks, o.OnDisks)
	h.Recreated.merge(o.Recreated)
	if h.Over(h.Retention.Life) {
		h.Retention = Retention{}
	}
	if !h.Over(o.Retention.Life) && cmp.Or(cmp.Compare(o.Retention.Until, h.Retention.Until), o.Retention.Life.Compare(h.Retention.Life)) > 0 {
		h.Retention = o.Retention
	}
	return before.OnDisks != h.OnDisks || before.Recreated.At != h.Recreated.At || before.Retention != h.Retention
}

func (h *Header) retain(until int64) {
	h.Retention = Retention{h.Life.At, max(h.Retention.Until, until)}
	h.OnDisks = max(h.OnDisks, until)
}

// retainFor makes a room as persistent as the options of its creation do.
func (h *Header) retainFor(cfg room.Config, now time.Time) {
	if cfg.Persistent {
		h.retain(forever)
	} else if cfg.NeedsDisk() {
		h.retain(now.Add(room.SettingRetention).UnixMilli())
	}
}

// Config has the options of the present life.
func (h *Header) Config() room.Config {
	cfg := h.Life.Value
	if h.Recreated.At.Compare(h.Life.At) > 0 {
		cfg = h.Recreated.Value
	}
	cfg.Persistent = h.Retention.Until == forever
	return cfg
}

// Persistent reports whether the room belongs on disk.
func (s *Record) Persistent(now time.Time) bool { return s.persistent(now, s.index.keyed > 0) }

func (h *Header) persistent(now time.Time, hasStreamKey bool) bool {
	return h.Visible() && now.UnixMilli() < h.OnDisks && (now.UnixMilli() < h.Retention.Until || hasStreamKey)
}

// retainRoom makes a room persistent for an invitation or a stream key.
func (e *Edit) retainRoom(a room.Retain) error {
	h := e.Header
	if a.Until.Equal(admit.NoExpiry) {
		h.retain(forever)
	} else if !a.Until.IsZero() {
		h.retain(a.Until.UnixMilli())
	}
	if a.Peer == "" {
		e.commit(h)
		return nil
	}
	found := e.peers[a.Peer]
	if found == nil || !found.Visible() {
		return room.ErrPeerNotFound
	}
	p := found.Peer
	p.Keyed = true
	h.OnDisks = forever
	e.commit(h, p)
	return nil
}
