package egress

// Two running egresses never share an object, and one that a room starts also spares those of ended ones.
// A node reserves the keys of an egress until its record exists, and only then asks the other nodes about
// them. Of two simultaneous starts, at least one therefore sees the other.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"sync"
	"time"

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
	add := func(credentials any, key string) {
		keys = append(keys, t.options.Uploads.KeyID(credentials, meetingfile.Key(key)))
	}

	for _, c := range configs {
		switch o := component.Options(c.Options); c.Type {
		case room.ComponentRecording:
			file := o.Text("filePath")
			if component.CopiesTrack(o) && !o.Is("audioOnly") { // the codec that arrives decides
				stem := meetingfile.WithoutExtension(file)
				add(o["credentials"], stem+".webm")
				file = stem + ".mp4"
			}
			add(o["credentials"], file)
			if prefix := o.Text("imagePrefix"); prefix != "" {
				add(o["credentials"], prefix+"_*.jpeg")
			}
		case room.ComponentHLS:
			add(o["s3"], o.Text("playlist"))
			add(o["s3"], path.Join(path.Dir(o.Text("playlist")), o.Text("segmentPrefix")+"_*"))
			if live := o.Text("livePlaylist"); live != "" {
				add(o["s3"], live)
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

func (r record) hasAny(keys []string) bool {
	return slices.ContainsFunc(r.Keys, func(key string) bool { return slices.Contains(keys, key) })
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

// holders are those that this node knows. t.starting.mu is held.
func (t *Tracker) holders(keys []string) (list []holder) {
	now := time.Now()
	for _, r := range slices.Concat(t.starting.list, t.records.Local(sharedrecord.Selection{})) {
		if r.hasAny(keys) && !r.storedNothing() {
			list = append(list, holder{r.Egress, r.Room, r.stage(now) < component.Ending})
		}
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
	args, _ := json.Marshal(first.Keys) // strings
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
	list := t.holders(first.Keys)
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

		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(rand.N(2 * leavePoll)): // two simultaneous starts may both have given way
		}
	}
}

// launchApart starts an egress of a room's configuration under names that no known egress has. It returns the first record.
func (a API) launchApart(ctx context.Context, r request, base record, roomSID string, launch launcher) (first record, err error) {
	r.keepsExisting = true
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

// distinctSuffix has three digits after the time. They separate the starts of one second, and keep the name
// apart from the one that a component takes when it finds its key taken.
func distinctSuffix(now time.Time) string {
	return fmt.Sprintf("_%s%03d", now.UTC().Format("20060102150405"), rand.N(1000))
}
