package archive

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"math"
	"slices"
	"time"
)

// States that only parts have.
const (
	Uploaded    State = "uploaded"    // it is in its bucket, and on no disk
	Unavailable State = "unavailable" // its node is down
	Deleted     State = "deleted"     // its node does not have it
)

// Part is one directory of a recording that was continued after a move or a restart.
type Part struct {
	Name     string    `json:"name"`
	Node     string    `json:"node"`
	Started  time.Time `json:"started"`
	State    State     `json:"state"`
	Location string    `json:"location,omitempty"` // as in notifications, once it is complete
	Files    []File    `json:"files,omitempty"`
	Problem  string    `json:"problem,omitempty"` // see Recording
	// Relocations counts the copies that have changed Node. The highest knows the present one.
	Relocations int `json:"relocations,omitempty"`
}

// rank orders what nodes say about one part: the node that has it knows best.
func (p Part) rank() int {
	return slices.Index([]State{Running, Uploading, Finished, Uploaded, Deleted, Unavailable}, p.State)
}

func (p Part) onDisk() bool { return p.State == Running || p.State == Uploading || p.State == Finished }

// named reports whether a name is that of one of the recording's parts, or its component's id.
func (r Recording) named(name string) bool {
	return r.Part == name || r.Component == name || slices.ContainsFunc(r.Parts, func(p Part) bool { return p.Name == name })
}

func (r Recording) partNames() (names []string) {
	for _, p := range r.Parts {
		names = append(names, p.Name)
	}
	return names
}

// continued returns the recordings with several parts that a request is about.
func (n *Node) continued(r request) []Recording {
	if n.Continued == nil || !r.Whole {
		return nil
	}
	return slices.DeleteFunc(n.Continued(r.Room), func(found Recording) bool { return len(r.Only) > 0 && !found.named(r.Part) })
}

// whole replaces the directories that are parts by their recordings, which list has. The recording with
// a name is included even if the node has none of its parts.
func (n *Node) whole(list []Recording, name string, directories []Recording) []Recording {
	parts := map[[2]string]*Part{}
	for _, r := range list {
		for i, p := range r.Parts {
			parts[[2]string{r.Room, p.Name}] = &r.Parts[i]
		}
	}
	for _, d := range directories {
		if p := parts[[2]string{d.Room, d.Part}]; p != nil {
			p.Node, p.State, p.Files, p.Problem = n.Name, d.State, d.Files, d.Problem
		} else {
			list = append(list, d)
		}
	}
	return slices.DeleteFunc(list, func(r Recording) bool {
		if name != "" {
			return r.Component != "" && !r.named(name) // other nodes may know that a directory is a part of it
		}
		return r.Component != "" && !slices.ContainsFunc(r.Parts, Part.onDisk)
	})
}

// combine merges the listings of nodes, the newest recording first.
func combine(lists []answer[listing], removed func(node string) bool) (all []Recording, total int) {
	continued, counted, responded := map[string]Recording{}, map[string]bool{}, map[string]bool{}
	seen := map[[2]string]bool{}
	for _, l := range lists {
		total, responded[l.node] = total+l.value.Total-len(l.value.Continued), true
		for _, id := range l.value.Continued {
			counted[id] = true
		}
		for _, r := range l.value.Recordings {
			if r.Node = l.node; r.Component == "" {
				all = append(all, r)
				continue
			}
			for _, p := range r.Parts {
				seen[[2]string{r.Room, p.Name}] = true
			}
			if other, ok := continued[r.Component]; ok {
				r.Parts = append(r.Parts, other.Parts...)
				if other.Part < r.Part {
					r.Part, r.Started = other.Part, other.Started
				}
				if other.State == Finished {
					r.State = Finished
				}
			}
			continued[r.Component] = r
		}
	}
	slices.SortFunc(all, newestFirst)
	for id, r := range continued {
		for _, d := range all { // of a node that has not learned yet that it is a part
			if d.Room == r.Room && r.named(d.Part) {
				r.Parts = append(r.Parts, Part{Name: d.Part, Node: d.Node, Started: d.Started, State: d.State, Files: d.Files, Problem: d.Problem})
			}
		}
		continued[id] = r.resolved(func(node string) bool { return responded[node] || removed != nil && removed(node) })
	}
	total -= len(all)
	all = slices.DeleteFunc(all, func(r Recording) bool { // nodes that share a volume list the same recordings
		key := [2]string{r.Room, r.Part}
		repeated := seen[key]
		seen[key] = true
		return repeated
	})
	total += len(all) + len(counted)
	for _, r := range continued {
		all = append(all, r)
	}
	slices.SortFunc(all, newestFirst)
	return all, total
}

// resolved has each part once, in order, and the state that follows from them.
// lacks reports whether a node is known not to have a part that it has not listed.
func (r Recording) resolved(lacks func(node string) bool) Recording {
	slices.SortFunc(r.Parts, func(x, y Part) int {
		return cmp.Or(cmp.Compare(x.Name, y.Name), x.rank()-y.rank(), cmp.Compare(y.Location, x.Location), y.Relocations-x.Relocations, cmp.Compare(x.Node, y.Node))
	})
	r.Parts = slices.CompactFunc(r.Parts, func(x, y Part) bool { return x.Name == y.Name })
	for i, p := range r.Parts {
		if p.State == Unavailable && lacks(p.Node) {
			r.Parts[i].State = Deleted
		}
		if r.Node = p.Node; p.State == Running || p.State == Uploading && r.State != Running {
			r.State = p.State
		}
	}
	// Only the upload of the last part reveals the end to the other nodes.
	if n := len(r.Parts); n > 0 && r.Parts[n-1].State == Uploading && !slices.ContainsFunc(r.Parts, func(p Part) bool { return p.State == Running }) {
		r.State = Uploading
	}
	return r
}

// Get returns the recording that has a part. fs.ErrNotExist, ErrNodeFailed.
func (a *Archive) Get(ctx context.Context, room, part string) (Recording, error) {
	if room == "" || part == "" {
		return Recording{}, fs.ErrNotExist
	}
	wanted := request{Room: room, Part: part, Only: []string{part}, Limit: math.MaxInt32, Whole: true}
	page := a.list(ctx, wanted, 0)
	for _, r := range page.Recordings {
		if r.named(part) && slices.ContainsFunc(r.Parts, func(p Part) bool { return !p.onDisk() }) {
			wanted.Only = append(wanted.Only, r.partNames()...)
		}
	}
	if len(wanted.Only) > 1 { // a node may have a part without knowing yet which recording it belongs to
		page = a.list(ctx, wanted, 0)
	}
	for _, r := range page.Recordings {
		if r.named(part) && (r.Component == "" || slices.ContainsFunc(r.Parts, func(p Part) bool { return p.State != Deleted })) {
			return r, nil
		}
	}
	return Recording{}, cmp.Or(failed(page.Missing), fs.ErrNotExist)
}

// Delete deletes all parts of a recording from the nodes' disks. fs.ErrNotExist, ErrRunning,
// ErrUploading without force, ErrNodeFailed. force skips the nodes that are down.
func (a *Archive) Delete(ctx context.Context, room, part string, force bool) error {
	r, err := a.Get(ctx, room, part)
	if err != nil || r.Component == "" {
		return a.deleteDirectory(ctx, room, part, force)
	}
	// With force, a recording whose node has died must not count as running indefinitely.
	if !force || slices.ContainsFunc(r.Parts, func(p Part) bool { return p.State == Running }) {
		if err := (status{State: r.State}).refusal(force); err != nil {
			return err
		}
	}
	var done NodeError
	result := fs.ErrNotExist
	for _, p := range r.Parts {
		if p.State == Unavailable && !force {
			done.add(Failure{Node: p.Node, Err: errors.New("it is down, and has " + p.Name)})
		} else if p.onDisk() {
			err := a.deleteDirectory(ctx, room, p.Name, force)
			switch incomplete, isIncomplete := errors.AsType[*NodeError](err); {
			case isIncomplete: // the other parts are deleted all the same
				done.add(incomplete.Missing...)
				done.addDeleted(incomplete.DeletedOn...)
			case err == nil:
				done.addDeleted(p.Node)
			case !errors.Is(err, fs.ErrNotExist):
				return err
			}
			result = nil
		}
	}
	return cmp.Or(done.orNil(), result)
}
