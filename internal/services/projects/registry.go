// Package projects keeps the projects and the keys of a cluster. Every node has a copy of both.
//
// A key is a row of its own, and revoking deletes that row for good. So neither an edit of its project at a stale
// node, nor a node that returns after a year, revives it.
package projects

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/fjord-media/fjord/internal/base/brand"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

// Project is a customer of the cluster. Its JSON is the format projects-2.
type Project struct {
	ID      project.ID `json:"id"`
	Created time.Time  `json:"created"`
	// WebhookSecret signs Fjord's webhooks, as FJ_WEBHOOK_SECRET does for rooms without a project.
	WebhookSecret string `json:"webhookSecret"`
	Settings
}

// Settings are what the operator can change.
type Settings struct {
	WebhookURL        string `json:"webhookUrl,omitzero"`
	LiveKitWebhookURL string `json:"livekitWebhookUrl,omitzero"`
	LiveKitWebhookKey string `json:"livekitWebhookKey,omitzero"` // see Registry.WebhookKey

	// The limits. 0: there is none, or for the requests, DefaultRequestRate.
	MaxRooms    int `json:"maxRooms,omitzero"`
	MaxPeers    int `json:"maxPeers,omitzero"` // that are connected
	RequestRate int `json:"maxRequestsPerSecond,omitzero"`

	// Of the call page; see Registry.Brand. They are new in projects-2.
	CallTitle  string      `json:"callTitle,omitzero"`
	CallAccent brand.Color `json:"callAccentColor,omitzero"`
}

// Registry is one node's copy. Its reading methods also work on nil, which has no projects and no keys.
type Registry struct {
	nodes    nodes.Cluster
	projects sharedrecord.Table[Project]
	keys     sharedrecord.Table[project.Key]
	logos    sharedrecord.Table[brand.Logo] // by project
	searches *rate.Limiter
	requests requestLimits
	watchers watchers

	managing sync.Mutex // between the check of a name or a count and its write

	comparing chan struct{} // has a value during compareWithNewNodes
	compared  atomic.Pointer[[]nodes.Run]

	version atomic.Int64 // counts the changes of the tables
	index   atomic.Pointer[keyIndex]
}

// keyIndex has the keys of each project, the oldest first.
type keyIndex struct {
	version int64
	of      map[project.ID][]project.Key
}

const (
	// searchRate is how many unknown keys a second make this node ask the others.
	searchRate   = 5
	compareLimit = 2 * time.Second
)

// Open reads the stored projects and keys.
func Open(o sharedrecord.Options) (_ *Registry, err error) {
	r := &Registry{nodes: o.Nodes, searches: rate.NewLimiter(searchRate, searchRate), watchers: newWatchers(), comparing: make(chan struct{}, 1)}
	o.KeepsDeletions = true
	o.Changed = func() {
		r.version.Add(1)
		r.watchers.signal()
	}

	r.projects, err = sharedrecord.OpenTable[Project]("project", o)
	if err != nil {
		return nil, err
	}
	r.logos, err = sharedrecord.OpenTable[brand.Logo]("project_logo", o)
	if err != nil {
		return nil, err
	}
	r.keys, err = sharedrecord.OpenTable[project.Key]("project_key", o)
	return r, err
}

// Get reads this node's copy.
func (r *Registry) Get(id project.ID) (Project, bool) {
	if r == nil || id == "" {
		return Project{}, false
	}
	return r.projects.Get(string(id))
}

// Deleted is false for a project of which this node has not heard.
func (r *Registry) Deleted(id project.ID) bool {
	return r != nil && id != "" && r.projects.Deleted(string(id))
}

// HasEnded is Deleted, but first copies a deletion that this node has missed while it was away.
func (r *Registry) HasEnded(ctx context.Context, id project.ID) bool {
	if r == nil || id == "" {
		return false
	}
	if !r.Deleted(id) {
		r.compareWithNewNodes(ctx)
	}
	return r.Deleted(id)
}

// Any reports whether this node knows of a project, also of a deleted one.
func (r *Registry) Any() bool { return r != nil && !r.projects.Empty() }

// All are the projects of this node's copy, sorted by id.
func (r *Registry) All() []Project {
	if r == nil {
		return nil
	}
	return r.projects.Values()
}

// LocalKey finds a valid key in this node's copy. The keys of a deleted project are not valid.
func (r *Registry) LocalKey(id string) (project.Key, bool) {
	if r == nil {
		return project.Key{}, false
	}

	key, found := r.keys.Get(id)
	if _, hasProject := r.Get(key.Project); !found || (key.Project != "" && !hasProject) {
		return project.Key{}, false
	}
	return key, true
}

// Key is LocalKey, but asks the other nodes for a key or a revocation that this one has missed. Any client can name
// keys, so it asks for an unknown one only a few times a second.
func (r *Registry) Key(ctx context.Context, id string) (project.Key, bool) {
	key, found := r.LocalKey(id)
	if found {
		r.compareWithNewNodes(ctx)
		return r.LocalKey(id)
	}
	if r == nil || !project.IsKeyID(id) || r.keys.Deleted(id) || !r.searches.Allow() {
		return key, found
	}

	if key, found, _ = r.keys.Find(ctx, id); found {
		r.projects.Find(ctx, string(key.Project))
	}
	return r.LocalKey(id)
}

// compareWithNewNodes copies the tables of the nodes that have begun to respond. The catch-up does that too,
// but a node that returns serves requests before it.
func (r *Registry) compareWithNewNodes(ctx context.Context) {
	isDone := func() bool {
		others, compared := r.nodes.Others(), r.compared.Load()
		return !slices.ContainsFunc(others, func(other nodes.Run) bool { return compared == nil || !slices.Contains(*compared, other) })
	}
	if isDone() {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, compareLimit)
	defer cancel()
	select {
	case r.comparing <- struct{}{}:
		defer func() { <-r.comparing }()
	case <-ctx.Done():
		return
	}

	if others := r.nodes.Others(); !isDone() {
		r.List(ctx)
		r.compared.Store(&others) // also after a failure, or one slow node would delay every request
	}
}

// KeysOf are the keys of a project, or those for the whole server, the oldest first. The caller must not change them.
func (r *Registry) KeysOf(id project.ID) []project.Key {
	if r == nil {
		return nil
	}

	index, version := r.index.Load(), r.version.Load()
	if index == nil || index.version != version {
		index = &keyIndex{version: version, of: map[project.ID][]project.Key{}}
		keys := r.keys.Values()
		slices.SortStableFunc(keys, func(a, b project.Key) int { return a.Created.Compare(b.Created) })
		for _, key := range keys {
			index.of[key.Project] = append(index.of[key.Project], key)
		}
		r.index.Store(index)
	}
	return index.of[id]
}

// WebhookKey signs a project's webhooks in LiveKit's format, and the tokens of its agents. It is the key that
// the project names, or else its oldest one that is not read-only.
func (r *Registry) WebhookKey(id project.ID) (project.Key, bool) {
	p, found := r.Get(id)
	if !found {
		return project.Key{}, false
	}
	if key, isValid := r.LocalKey(p.LiveKitWebhookKey); isValid {
		return key, true
	}

	keys := r.KeysOf(id)
	if i := slices.IndexFunc(keys, func(k project.Key) bool { return !k.ReadOnly }); i >= 0 {
		return keys[i], true
	}
	return project.Key{}, false
}
