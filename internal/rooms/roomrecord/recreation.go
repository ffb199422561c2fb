package roomrecord

import (
	"log/slog"
	"reflect"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// recreationTime is how long after a start a backend may create its rooms again.
const recreationTime = 15 * time.Minute

// recreate is as room.Recreate says.
func recreate(e *Edit, a room.Recreate) error {
	if e.Part {
		return nil
	}

	cfg := a.Config
	changesNothing := sameOptions(cfg, e.Config()) && e.meeting.State.Has(cfg.Meeting)
	if !awaitsRecreation(e) || (!changesNothing && usedSinceStart(e)) {
		return room.ErrExists
	}

	usable := withUsableCodec(e, keptOf(cfg))
	if cfg.VideoCodec != nil && codecName(usable.VideoCodec) != *cfg.VideoCodec { // any codec serves a request for none
		return room.ErrExists
	}

	usable.RoomID = e.ID
	h := e.Header
	h.Recreated = write(e, usable)
	h.retainFor(cfg, e.Now)
	e.Commit(Update{Header: h, Meeting: h.meetingOf(e.meeting.State.Apply(cfg.Meeting))})
	return nil
}

// awaitsRecreation is true only for a restored room, which is one that is older than the cluster.
func awaitsRecreation(e *Edit) bool {
	isRestored := max(e.Life.At.Time, e.Recreated.At.Time) < e.Since
	isImplicitlyPersistent := !e.Config().Persistent && e.Persistent(e.ExpiryTime())
	return isRestored && isImplicitlyPersistent && e.Now.Sub(startedAt(e)) < recreationTime
}

// startedAt is when the room began to run again. The logical clock may be ahead.
func startedAt(e *Edit) time.Time {
	at := time.UnixMicro(e.Since)
	if !e.restoredAt.IsZero() && e.restoredAt.Before(at) {
		return e.restoredAt
	}
	return at
}

// usedSinceStart reports whether a peer has connected to a restored room. No disk has a peer's Presence.
func usedSinceStart(e *Edit) bool {
	hasConnected := func(p *PeerState) bool { return p.Presence.Generation != Stamp{} }
	return e.meeting.State.When(admit.LastPerson) > startedAt(e).UnixMilli() || slices.ContainsFunc(e.sorted(), hasConnected)
}

func sameOptions(a, b room.Config) bool {
	given := func(cfg room.Config) room.Config {
		cfg.RoomID = ""
		if cfg.DefaultWebhook {
			cfg.WebhookURL, cfg.DefaultWebhook = nil, false
		}
		return keptOf(cfg)
	}
	return reflect.DeepEqual(given(a), given(b))
}

// withUsableCodec keeps the video codec of a room in use, because its peers and components have negotiated it.
func withUsableCodec(e *Edit, cfg room.Config) room.Config {
	current := e.Config().VideoCodec
	if e.InUse() && codecName(cfg.VideoCodec) != codecName(current) {
		e.log(slog.LevelWarn, "", "The room keeps its videoCodec (%s) instead of the requested one (%s), because it is in use", codecName(current), codecName(cfg.VideoCodec))
		cfg.VideoCodec = current
	}
	return cfg
}

func codecName(codec *string) string {
	if codec == nil {
		return "any"
	}
	return *codec
}

// leftOver reports whether a peer has not connected since its room was recreated. Options with the
// time of the life are those of an older room; see KeepOlderOptions.
func (s *Record) leftOver(p *PeerState) bool {
	return s.Recreated.At.Time != s.Life.At.Time && max(p.Added.Time, p.Presence.Generation.Time, p.DisconnectedAt*1000) < s.Recreated.At.Time
}
