package ledger

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// Part is one directory of a recording.
type Part struct {
	Name    string `json:"name"` // sorts by time
	Node    string `json:"node,omitempty"`
	Address string `json:"address,omitempty"` // FJ_HOST of Node
	// Location is that of store.Outcome, or "" until the part has reached its destination.
	Location string `json:"location,omitempty"`
	Uploaded bool   `json:"uploaded,omitempty"`
	Empty    bool   `json:"empty,omitempty"` // it has no media, and no directory
	Failure  string `json:"failure,omitempty"`
	Problem  string `json:"problem,omitempty"` // see store.Outcome
	// Composed says that the part has left a file on its disk for the meeting file, and Bare that it has no other.
	Composed bool `json:"composed,omitempty"`
	Bare     bool `json:"bare,omitempty"`
	// Relocations counts the changes of Node, see Ledger.Relocate.
	Relocations int `json:"relocations,omitempty"`
	// Extent is new in extents-1.
	store.Extent
}

// Manifest is what is known about a recording. Each field only grows, so copies merge in any order.
type Manifest struct {
	Room      string `json:"room"`
	Component string `json:"component"`
	Parts     []Part `json:"parts"` // by name
	// Last is the part with which the component ended. Its node sends the notification.
	Last     string `json:"last,omitempty"`
	Reported bool   `json:"reported,omitempty"`
	// Abandoned is the newest part at the time of a notification for which the component had not
	// ended, but no node continued it.
	Abandoned string `json:"abandoned,omitempty"`
	// Joined are the parts whose composed files are whole in a meeting file that has reached its destination.
	Joined []string `json:"joined,omitempty"`
	// Key has a preliminary or partial meeting file of this recording, so the whole one may replace that object.
	// It is new in names-1.
	Key string `json:"key,omitempty"`
	// Covered is the offers that the last final notification has known of. Missed are the parts whose composed files it
	// has given up, because their nodes were down. A node adds its own of those to Returned. All are new in meeting-2.
	Covered  int      `json:"covered,omitempty"`
	Missed   []string `json:"missed,omitempty"`
	Returned []string `json:"returned,omitempty"`
	// Requested has the store.Uploads.KeyID of the meeting file and of the images' prefix, if a request has chosen them.
	// Contested are those that another recording has too, see index.contest. Both are new in names-2.
	Requested []string `json:"requested,omitempty"`
	Contested []string `json:"contested,omitempty"`
}

// merged does not modify the slices of its operands, so manifests can be shared.
func (m Manifest) merged(o Manifest) Manifest {
	o.Parts = slices.Concat(m.Parts, o.Parts)
	slices.SortStableFunc(o.Parts, func(a, b Part) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(b.Location, a.Location), b.Relocations-a.Relocations, strings.Compare(b.Problem, a.Problem),
			cmp.Compare(b.Size, a.Size))
	})
	o.Parts = slices.CompactFunc(o.Parts, func(a, b Part) bool { return a.Name == b.Name })
	o.Joined, o.Missed, o.Returned = union(m.Joined, o.Joined), union(m.Missed, o.Missed), union(m.Returned, o.Returned)
	o.Last, o.Abandoned, o.Reported = max(m.Last, o.Last), max(m.Abandoned, o.Abandoned), m.Reported || o.Reported
	o.Key = min(cmp.Or(m.Key, o.Key), cmp.Or(o.Key, m.Key)) // the requested key sorts before those with a time
	o.Requested, o.Contested = union(m.Requested, o.Requested), union(m.Contested, o.Contested)
	o.Covered = max(m.Covered, o.Covered)
	return o
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

// Newest is the name of the newest part, or "".
func (m Manifest) Newest() string {
	if len(m.Parts) == 0 {
		return ""
	}
	return m.Parts[len(m.Parts)-1].Name
}

// Ended reports whether no further part is expected.
func (m Manifest) Ended() bool { return m.Last != "" || m.reported() }

// reported reports whether a final notification has been sent.
func (m Manifest) reported() bool { return m.Reported || (m.Last == "" && m.Abandoned == m.Newest()) }

// closed reports whether no further notification is due.
func (m Manifest) closed() bool { return m.reported() && m.latePart() == "" }

func (m Manifest) settled() bool {
	return !slices.ContainsFunc(m.Parts, func(p Part) bool { return p.Location == "" })
}

// outcome has the location of the first part with media, and the failures of all.
func (m Manifest) outcome() store.Outcome {
	o := store.Outcome{Room: m.Room, Component: m.Component, Kind: kind, Extent: m.extent()}
	var failures []string
	for _, p := range m.Parts {
		if p.Location == "" {
			failures = append(failures, fmt.Sprintf("%s is on node %q, which is down or has lost it", p.Name, p.Node))
		} else if p.Failure != "" {
			failures = append(failures, p.Name+": "+p.Failure)
		}
		o.Problem = component.JoinProblems(o.Problem, p.Problem)
		if !p.Empty && len(m.Parts) > 1 {
			o.Parts++
		}
		if o.Location == "" && !p.Empty {
			o.Location, o.Uploaded, o.Address = p.Location, p.Uploaded, p.Address
		}
	}
	if failures != nil {
		o.Err = errors.New(strings.Join(failures, "; "))
	} else if o.Location == "" {
		o.Location, o.Err = m.Parts[0].Location, store.ErrNoMedia
	}
	return o
}

// extent is unknown if that of a part is, because a sum without it would be wrong.
func (m Manifest) extent() (sum store.Extent) {
	for _, p := range m.Parts {
		switch {
		case p.Empty:
		case p.Size == 0:
			return store.Extent{}
		default:
			sum.Duration, sum.Size = sum.Duration+p.Duration, sum.Size+p.Size
		}
	}
	return sum
}

// Shown reports whether a part has files, or had them before their upload. The newest one has the meeting file.
func (m Manifest) Shown(p Part) bool {
	return len(m.Joined) > 0 && p.Name == m.Newest() || !p.Empty && (!p.Bare || !slices.Contains(m.Joined, p.Name))
}
