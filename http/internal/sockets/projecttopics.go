package sockets

import (
	"encoding/json"
	"maps"
	"strings"
	"sync"

	"github.com/fjord-media/fjord/internal/events/notification"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// projectTopics are the topics of each project that has a server socket on this node. An event is never
// in the stream of another project, so no listener filters.
type projectTopics struct {
	mu      sync.RWMutex
	of      map[project.ID]*topics
	sockets map[project.ID]int
}

// hold returns the topics for one more socket, which calls release at its end.
func (p *projectTopics) hold(id project.ID) (_ *topics, release func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.of == nil {
		p.of, p.sockets = map[project.ID]*topics{}, map[project.ID]int{}
	}

	if p.of[id] == nil {
		p.of[id] = new(newTopics())
	}
	p.sockets[id]++
	return p.of[id], func() { p.release(id) }
}

func (p *projectTopics) release(id project.ID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sockets[id]--
	if p.sockets[id] > 0 {
		return
	}

	for _, t := range p.of[id].byEventType() {
		close(t.ended)
	}
	delete(p.of, id)
	delete(p.sockets, id)
}

// find is nil for a project without a socket.
func (p *projectTopics) find(id project.ID) *topics {
	p.mu.RLock()
	defer p.mu.RUnlock()
	return p.of[id]
}

func (p *projectTopics) all() map[project.ID]*topics {
	p.mu.RLock()
	defer p.mu.RUnlock()
	return maps.Clone(p.of)
}

func (p *projectTopics) wantingReports() map[project.ID]*topics {
	wanting := p.all()
	maps.DeleteFunc(wanting, func(_ project.ID, t *topics) bool { return t.reports.empty() })
	return wanting
}

// report sends each project the part of a metrics report that has its rooms.
func (p *projectTopics) report(text string) {
	wanting := p.wantingReports()
	if len(wanting) == 0 {
		return
	}

	var rooms map[string]json.RawMessage
	_ = json.Unmarshal([]byte(text), &rooms) // otherwise it has no rooms
	parts := map[project.ID]map[string]json.RawMessage{}
	for id := range wanting {
		parts[id] = map[string]json.RawMessage{}
	}
	for name, value := range rooms {
		if part := parts[project.Of(strings.TrimPrefix(name, "room_id="))]; part != nil {
			part[name] = value
		}
	}

	for id, t := range wanting {
		part, _ := json.Marshal(parts[id]) // it came as JSON
		t.reports.send(frame(notification.EncodeReport(string(part))))
	}
}
