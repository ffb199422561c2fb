package mesh

import (
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/fjord-media/fjord/node"
)

// Links is the set of visible and hidden nodes that are linked now, kept from
// the node's events. It outlives actors and writes the log lines about links,
// so that each is written once.
type Links struct {
	log linkLog

	mu    sync.Mutex
	up    map[string]Link
	short shortLinks
}

// Link is one that is up.
type Link struct {
	Dialled bool
	// Hidden is true unless the node is one of node.Node.Members, which hidden Fjord nodes can be.
	Hidden           bool
	Mesh, PeerHidden bool   // as in node.NodeEvent
	ID               uint64 // node.NodeEvent.Link
	// Server is the kind of a media server that shares no rooms because the link is Hidden.
	Server   string
	Since    time.Time
	creation uint32 // of the other node
}

// NewLinks makes an empty set. Its log lines name a topology, as libcluster's do.
func NewLinks(log *slog.Logger, topology string) *Links {
	return &Links{log: linkLog{log, topology}, up: map[string]Link{}, short: shortLinks{}}
}

// Note takes an event of the node and says whether it changed anything.
func (l *Links) Note(ev node.NodeEvent) bool {
	before, was, quiet, ended := l.apply(ev)
	switch {
	case was == ev.Up:
		return ev.Up // a link was replaced by a newer one
	case ended > 0:
		l.log.unsteady(ev.Node, ev.Reason, ended)
	case quiet:
	case !ev.Up:
		l.log.disconnected(ev.Node, ev.Reason, before.Hidden)
	case ev.Dialled:
		l.log.connected(ev.Node)
	default:
		l.log.accepted(ev.Node)
	}
	return true
}

// apply records an event. It returns the node's earlier link, and what l.short says about logging the event.
func (l *Links) apply(ev node.NodeEvent) (before Link, was, quiet bool, ended int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	before, was = l.up[ev.Node]
	switch now := time.Now(); {
	case ev.Up:
		quiet = l.short.quiet(ev, now)
		l.up[ev.Node] = Link{Dialled: ev.Dialled, Hidden: !ev.Member(), Mesh: ev.Mesh, PeerHidden: ev.PeerHidden, ID: ev.Link, Since: now, creation: ev.Creation}
	case was:
		quiet, ended = l.short.end(ev.Node, before, now)
		delete(l.up, ev.Node)
	}
	return before, was, quiet, ended
}

// SetServer sets Link.Server, unless that link has ended.
func (l *Links) SetServer(name string, id uint64, kind string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if x, ok := l.up[name]; ok && x.ID == id {
		x.Server = kind
		l.up[name] = x
	}
}

// Find gives one link.
func (l *Links) Find(name string) (Link, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	x, ok := l.up[name]
	return x, ok
}

// All gives a copy.
func (l *Links) All() map[string]Link {
	l.mu.Lock()
	defer l.mu.Unlock()
	m := make(map[string]Link, len(l.up))
	maps.Copy(m, l.up)
	return m
}

// Visible lists the linked nodes that are not hidden, sorted.
func (l *Links) Visible() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var names []string
	for name, x := range l.up {
		if !x.Hidden {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
