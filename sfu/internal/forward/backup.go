package forward

import (
	"slices"
	"strings"

	"github.com/fjord-media/fjord/sfu/internal/jsep"
)

// A video may have a backup: the same content in a second codec, for subscribers that cannot decode the
// first. A backup is a Track that belongs to its main track. It has the same id, metadata, mute and
// audience, ends with it, and is in no list of a room.
//
// It exists from the start, so that a subscriber negotiates only once. The publisher adds its m-line
// when the first subscriber needs it. Its layers are unknown until then, so a backup always has all
// three variants, of which some may never become active.

// BackupWanted reports that UpTrack.BackupWanted has another result for the client's track. It needs Options.Adaptive.
type BackupWanted struct{ Track *Track }

func (BackupWanted) mediaEvent() {}

// noRID stands for a variant that a backup's m-line lacks. It is not a valid rid (RFC 8851 §10).
const noRID = " "

// Backup is the same video in another codec, or nil. Its publisher sends it only while it has subscribers,
// so the first one waits longer for a frame. It has the track's id, and no notice or event names it.
func (t *Track) Backup() *Track { return t.backup }

// WithBackups lists each track, followed by its backup if it has one.
func WithBackups(tracks ...*Track) (list []*Track) {
	for _, t := range tracks {
		if list = append(list, t); t.backup != nil {
			list = append(list, t.backup)
		}
	}
	return list
}

// WithBackup gives a track a backup. Of the backup's TrackInfo, only the codec counts.
func WithBackup(c, backup TrackConfig) TrackConfig {
	backup.Kind, backup.RIDs = c.Kind, strings.Split(rids, "")
	backup.isBackup, backup.backup = true, nil
	c.backup = &backup
	return c
}

func newBackup(main *Track, c TrackConfig) *Track {
	codec := c.Codec
	c.TrackInfo = main.config.TrackInfo
	c.Codec = codec
	return newTrack(main.owner, c, main.forwarded)
}

// describeBackup leaves out what the main track's description has.
func describeBackup(c TrackConfig, lineage uint64) *Description {
	return &Description{Codec: c.Codec, ClockRate: c.ClockRate, FMTP: c.FMTP, Metadata: RawJSON(nil), Cached: c.CacheKeyFrame, Lineage: lineage}
}

// Backup is nil for a track without one.
func (u *UpTrack) Backup() *UpTrack { return u.backup }

// BackupWanted is the highest layer of the backup that a subscriber needs; "": the client need not send it.
func (u *UpTrack) BackupWanted() string {
	if u.backup == nil || u.backup.needed.Load() == 0 {
		return ""
	}
	return ridOf(int(u.backup.needed.Load()) - 1)
}

// AddBackup is Add for the m-line of a backup. variants names the variant of each rid, and is empty without simulcast.
func (c *Inputs) AddBackup(t *UpTrack, l jsep.Line, codec jsep.Codec, descriptor uint8, variants map[string]string) {
	c.Add(t, l, codec, descriptor)
	byVariant := slices.Repeat([]string{noRID}, len(rids))
	if len(l.RIDs) == 0 {
		byVariant[topRank] = ""
	}
	for rid, name := range variants {
		byVariant[rankOf(name)] = rid
	}
	c.mids[l.Mid].rids = byVariant
}

// followBackup is followSubscribers for the backup of a track, whether or not that has an m-line. Unlike
// a main track, a backup stops altogether.
func (u *UpTrack) followBackup(t *Track, now int64) {
	c, before := &u.backup.dynacast, int(u.backup.needed.Load())-1
	if c.since == 0 { // after a move, its subscribers need time to follow
		c.since = now
		c.keep(before, now)
	}
	c.keep(t.backup.wantedRank(), now)
	rank := c.running(now)
	if rank == before {
		return
	}
	for _, v := range t.backup.variants { // with fewer layers, the names say little about which ones start
		v.expected = v.expected || rank > before && !v.Active()
	}
	u.backup.needed.Store(int32(rank + 1))
	u.link.emit(BackupWanted{Track: t})
}
