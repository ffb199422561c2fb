package archive

import (
	"errors"
	"io/fs"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/room"
)

// listing is the newest recordings of a node, and how many it has.
type listing struct {
	Recordings []Recording `json:"recordings"`
	Total      int         `json:"total"`
	// Continued are the components of those in Total that other nodes may count too.
	Continued []string `json:"continued,omitempty"`
}

func (n *Node) list(r request) (listing, error) { return n.listFrom(r, 0) }

// listFrom sorts the recordings by the names of their directories. It reads the files only of those from
// offset up to the request's limit.
func (n *Node) listFrom(r request, offset int) (listing, error) {
	continued := n.continued(r)
	directories, omitted, err := n.directories(r, continued)
	if err != nil {
		return listing{}, err
	}
	all := n.whole(continued, r.Part, directories)
	if inRoom := r.searched(); inRoom != nil {
		all = slices.DeleteFunc(all, func(found Recording) bool { return !inRoom(found.Room) })
	}
	slices.SortFunc(all, newestFirst)
	l := listing{Recordings: []Recording{}, Total: len(all) + omitted}
	for i, found := range all {
		if found.Component != "" {
			l.Continued = append(l.Continued, found.Component)
		}
		if i >= r.Limit {
			continue
		}
		if i >= offset && len(r.Only) == 0 {
			found, err = n.withFiles(found)
		}
		if err != nil {
			return listing{}, err
		}
		if found.State == "" { // its upload has just removed it
			l.Total--
		} else {
			l.Recordings = append(l.Recordings, found)
		}
	}
	return l, nil
}

// searched selects the rooms of a search and of a project. It is nil for all rooms.
func (r request) searched() func(id string) bool {
	if r.Search == "" && r.Rooms.Only == nil {
		return nil
	}

	search, isNamed := strings.ToLower(r.Search), r.named()
	return func(id string) bool {
		exact := isNamed(id)
		isWanted := r.Exact == nil || *r.Exact == exact
		return !r.Rooms.Hides(id) && isWanted && (exact || strings.Contains(strings.ToLower(id), search))
	}
}

// named selects the rooms that have the search as their whole id or name.
func (r request) named() func(id string) bool {
	name := r.Search
	if r.Rooms.Only != nil {
		name = r.Rooms.Only.Room(name)
	}

	named := string(room.Resolve(name))
	return func(id string) bool { return id == named || r.Rooms.Names(r.Search, id) }
}

// directories returns those that a request is about, but only counts some that are beyond its limit. Without
// request.Only they count as Finished, and have no files.
func (n *Node) directories(r request, continued []Recording) (list []Recording, omitted int, err error) {
	switch {
	case n.Library == nil:
	case len(r.Only) > 0:
		list, err = n.namedDirectories(r, continued)
		return list, 0, err
	case r.Room != "":
		list, err = n.Library.Names(r.Room)
	default:
		parts := map[[2]string]bool{}
		for _, found := range continued {
			for _, p := range found.Parts {
				parts[[2]string{found.Room, p.Name}] = true
			}
		}
		list, omitted, err = n.Library.Newest(r.Limit, parts, r.searched())
	}

	for i := range list {
		list[i].State = Finished
	}
	return list, omitted, err
}

func (n *Node) namedDirectories(r request, continued []Recording) (list []Recording, _ error) {
	names := slices.Clone(r.Only)
	for _, found := range continued {
		names = append(names, found.partNames()...)
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		found, err := n.describe(r.Room, name)
		if err != nil {
			return nil, err
		}
		if found.State != "" {
			list = append(list, found)
		}
	}
	return list, nil
}

// withFiles reads the state and the files of a directory, or of the parts that this node has of a recording.
func (n *Node) withFiles(r Recording) (Recording, error) {
	if r.Component == "" {
		return n.describe(r.Room, r.Part)
	}
	for i, p := range r.Parts {
		if !p.onDisk() {
			continue
		}
		found, err := n.describe(r.Room, p.Name)
		if err != nil {
			return r, err
		}
		if found.State != "" {
			r.Parts[i].State, r.Parts[i].Files, r.Parts[i].Problem = found.State, found.Files, found.Problem
		}
	}
	return r, nil
}

// describe returns the zero value for a directory that the node does not have.
func (n *Node) describe(room, part string) (Recording, error) {
	if n.Library == nil {
		return Recording{}, nil
	}
	found, err := n.Library.Describe(room, part)
	if errors.Is(err, fs.ErrNotExist) {
		return Recording{}, nil
	}
	return found, err
}
