package egress

// Two running egresses never share an object, and one that a room starts also spares those of ended ones.
// A node reserves the keys of an egress until its record exists, and only then asks the other nodes about
// them. Of two simultaneous starts, at least one therefore sees the other.

import (
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"path"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component/recording"
	"github.com/fjord-media/fjord/internal/component/segments"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/rules/project"

	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/meetingfile"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

const (
	holdersRequest = "egress_holders"
	// askLimit is short, because a track is not recorded meanwhile. This node has the records of one that hangs.
	askLimit = 300 * time.Millisecond
	// leaveWait is how long a request waits for another egress to leave its keys, as that of a room that was just deleted does.
	leaveWait = 2 * time.Second
	leavePoll = 100 * time.Millisecond
	// maxNames is how many names an egress of a room's configuration tries.
	maxNames = 20
)

// The room itself refuses these, because it knows at once which of its components run.
var (
	errFileTaken     = twirp.Errorf(twirp.FailedPrecondition, "the room already has a recording with this filepath or filename_prefix")
	errSegmentsTaken = twirp.Errorf(twirp.FailedPrecondition, "the room already has segments with this playlist_name, live_playlist_name or filename_prefix")
)

// keysOf returns record.Keys. One key stands for all segments, and one for all images.
func (t *Tracker) keysOf(configs []room.ComponentConfig) (keys []string) {
	add := func(credentials *store.Credentials, key string) {
		keys = append(keys, t.options.Uploads.KeyID(credentials, meetingfile.Key(key)))
	}

	for _, c := range configs {
		switch c.Type {
		case room.ComponentRecording:
			o := recording.OptionsOf(c.Options)
			file := o.FilePath
			if o.CopiesTrack() && !o.AudioOnly { // the codec that arrives decides
				stem := meetingfile.WithoutExtension(file)
				add(o.Credentials, stem+".webm")
				file = stem + ".mp4"
			}
			add(o.Credentials, file)
			if o.ImagePrefix != "" {
				add(o.Credentials, o.ImagePrefix+"_*.jpeg")
			}
		case room.ComponentHLS:
			o := segments.OptionsOf(c.Options)
			add(o.S3, o.Playlist)
			add(o.S3, path.Join(path.Dir(o.Playlist), o.SegmentPrefix+"_*"))
			if o.LivePlaylist != "" {
				add(o.S3, o.LivePlaylist)
			}
		}
	}
	return keys
}

// holder is an egress that writes or has written under some keys.
type holder struct {
	Egress  string  `json:"id"`
	Room    room.ID `json:"room"`
	Running bool    `json:"running"`
}

// reservations are the first records of the egresses that this node is starting.
type reservations struct {
	mu   sync.Mutex
	list []record
}

// scopedKeys are the Keys within the project, so that no request learns of another project's egress, or hinders it.
func (r record) scopedKeys() []string {
	prefix, keys := project.Of(r.Room).Prefix(), slices.Clone(r.Keys)
	for i := range keys {
		keys[i] = prefix + keys[i]
	}
	return keys
}

func (r record) hasAny(keys []string) bool {
	return slices.ContainsFunc(r.scopedKeys(), func(key string) bool { return slices.Contains(keys, key) })
}

// storedNothing reports whether an egress has ended before it had media.
func (r record) storedNothing() bool {
	for _, o := range r.Outputs {
		if o.Stage < component.Ended || o.Began != 0 || o.Location != "" || len(o.Files) > 0 {
			return false
		}
	}
	return true
}

// holders are the running ones that this node knows, and for each key at least one that has ended, if
// there is no other. t.starting.mu is held.
func (t *Tracker) holders(keys []string) (list []holder) {
	found := slices.DeleteFunc(slices.Clone(t.starting.list), func(r record) bool { return !r.hasAny(keys) })
	for _, key := range keys {
		open := t.records.Local(sharedrecord.WithTerms(termOpenWith(key)))
		found = append(found, open...)
		if r, isUsed := t.records.AnyWith(termUsed(key)); isUsed && len(open) == 0 {
			found = append(found, r)
		}
	}

	now := time.Now()
	for _, r := range found {
		list = append(list, holder{r.Egress, r.Room, r.stage(now) < component.Ending})
	}
	return list
}

// serveHolders responds with the running holders of some keys.
func (t *Tracker) serveHolders(_ context.Context, args []byte) ([]byte, error) {
	var keys []string
	if err := json.Unmarshal(args, &keys); err != nil {
		return nil, err
	}

	t.starting.mu.Lock()
	defer t.starting.mu.Unlock()
	return json.Marshal(slices.DeleteFunc(t.holders(keys), func(h holder) bool { return !h.Running }))
}

// reserve takes the keys of an egress until release, or returns the id of a holder that is in the way.
func (t *Tracker) reserve(ctx context.Context, first record, inTheWay func(holder) bool) (rival string) {
	if len(first.Keys) == 0 {
		return ""
	}
	if rival := t.reserveHere(first, inTheWay); rival != "" {
		return rival
	}

	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	args, _ := json.Marshal(first.scopedKeys()) // strings
	responses, _ := nodes.Gather[[]holder](ctx, t.options.Records.Nodes, holdersRequest, args, "")

	for _, h := range slices.Concat(responses...) {
		known := t.records.Local(sharedrecord.Selection{ID: h.Egress})
		isOutdated := len(known) > 0 && known[0].stage(time.Now()) >= component.Ending
		if h.Running = !isOutdated; inTheWay(h) {
			t.release(first)
			return h.Egress
		}
	}
	return ""
}

func (t *Tracker) reserveHere(first record, inTheWay func(holder) bool) (rival string) {
	t.starting.mu.Lock()
	defer t.starting.mu.Unlock()
	list := t.holders(first.scopedKeys())
	if i := slices.IndexFunc(list, inTheWay); i >= 0 {
		return list[i].Egress
	}

	t.starting.list = append(t.starting.list, first)
	return ""
}

func (t *Tracker) release(first record) {
	t.starting.mu.Lock()
	defer t.starting.mu.Unlock()
	t.starting.list = slices.DeleteFunc(t.starting.list, func(r record) bool { return r.Egress == first.Egress })
}

// reserveRequested is reserve for an application's request, which may replace the objects of an ended egress.
func (t *Tracker) reserveRequested(ctx context.Context, first record) error {
	runsElsewhere := func(h holder) bool { return h.Running && h.Room != first.Room }
	for began := time.Now(); ; {
		switch rival := t.reserve(ctx, first, runsElsewhere); {
		case rival == "":
			return nil
		case time.Since(began) >= leaveWait:
			return twirp.Errorf(twirp.FailedPrecondition, "the egress %s of another room has this filepath, playlist_name, live_playlist_name or filename_prefix", rival)
		}

		if !run.Sleep(ctx, rand.N(2*leavePoll)) { // two simultaneous starts may both have given way
			return ctx.Err()
		}
	}
}

// launchApart starts an egress of a room's configuration under names that no known egress has. It returns the first record.
func (a API) launchApart(ctx context.Context, r request, base record, roomSID string, launch launcher) (first record, err error) {
	r.keepsExisting, r.uploads = true, a.Tracker.options.Uploads
	for range maxNames {
		var configs []room.ComponentConfig
		if first, configs, err = r.plan(roomSID, base.Hooks); err != nil { // Check has passed, so the template leaves no room for a placeholder
			first = r.unplanned(roomSID, base.Hooks)
		}
		if first.Subject, first.Keys = base.Subject, a.Tracker.keysOf(configs); err != nil {
			return first, err
		}

		if err = errFileTaken; a.Tracker.reserve(ctx, first, func(holder) bool { return true }) == "" {
			err = launch(first, configs)
			a.Tracker.release(first)
		}
		if !errors.Is(err, errFileTaken) && !errors.Is(err, errSegmentsTaken) {
			break
		}
		r.suffix = distinctSuffix(time.Now())
	}
	return first, err
}

// distinctSuffix is that of every second name. Its random microseconds separate the starts of one tick of the clock.
func distinctSuffix(now time.Time) string {
	return "_" + store.Stamp(now.Add(time.Microsecond+rand.N(time.Millisecond)))
}
