// Package projects keeps the projects and the keys of a cluster. Every node has a copy of both.
//
// A key is a row of its own, and revoking deletes that row for good. So neither an edit of its project at a stale
// node, nor a node that returns after a year, revives it.
package projects

import (
	"cmp"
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

// Terms implements sharedrecord.Indexed.
func (p Project) Terms() []string { return []string{p.ID.Name()} }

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
	catchUp  *nodes.CatchUp // nil: the node copies nothing
	projects sharedrecord.Table[Project]
	keys     sharedrecord.Table[project.Key]
	logos    sharedrecord.Table[brand.Logo] // by project
	requests requestLimits
	watchers watchers
	searcher searcher
	start    start

	managing sync.Mutex // between the check of a name or a count and its write
	used     atomic.Bool
}

// Open reads the stored projects and keys. explored reports whether this node knows which others it can copy from.
func Open(o sharedrecord.Options, explored func() bool) (_ *Registry, err error) {
	r := &Registry{nodes: o.Nodes, watchers: newWatchers()}
	r.searcher.limit = rate.NewLimiter(searchRate, searchRate)
	r.start.began, r.start.explored = time.Now(), explored
	if o.Registry != nil {
		r.catchUp = o.Registry.CatchUp
	}

	o.KeepsDeletions = true
	o.Changed = func() {
		r.used.Store(true)
		r.watchers.signal()
	}

	r.projects, err = sharedrecord.OpenTable[Project]("project", o)
	if err != nil {
		return nil, err
	}
	r.keys, err = sharedrecord.OpenTable[project.Key]("project_key", o)
	if err != nil {
		return nil, err
	}

	o.Bulky = true
	r.logos, err = sharedrecord.OpenTable[brand.Logo]("project_logo", o)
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
	return r != nil && r.projects.Deleted(string(id))
}

// HasEnded is Deleted, but first copies a deletion that this node has missed while it was away.
func (r *Registry) HasEnded(ctx context.Context, id project.ID) bool {
	if r == nil || id == "" {
		return false
	}
	if !r.Deleted(id) && r.mayBeStale(ctx) {
		_ = r.search(ctx, string(id)) // without the other nodes, this one's copy counts
	}
	return r.Deleted(id)
}

// Any reports whether this node knows of a project, also of a deleted one.
func (r *Registry) Any() bool { return r != nil && !r.projects.Empty() }

// AnyLeft is Any without the deleted ones.
func (r *Registry) AnyLeft() bool { return r.projects.Len() > 0 }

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

// Key is LocalKey, but asks the other nodes for a key or a revocation that this one may have missed.
// ErrKeyNotFound, ErrUnverified.
func (r *Registry) Key(ctx context.Context, id string) (project.Key, error) {
	if r == nil || !project.IsKeyID(id) || r.keys.Deleted(id) {
		return project.Key{}, ErrKeyNotFound
	}

	var failure error
	if _, found := r.LocalKey(id); r.mayBeStale(ctx) || !found {
		failure = r.search(ctx, id)
	}

	// A valid key does not depend on the other nodes, so that their fault refuses no request.
	if key, found := r.LocalKey(id); found {
		return key, nil
	}

	stored, _ := r.keys.Get(id)
	isVoid := r.keys.Deleted(id) || r.Deleted(stored.Project)
	mayExist := failure != nil || !r.hasFirstCopy() || r.mayGetSource()
	if mayExist && !isVoid {
		return project.Key{}, ErrUnverified
	}
	return project.Key{}, ErrKeyNotFound
}

// KeysOf are the keys of a project, or those for the whole server, the oldest first.
func (r *Registry) KeysOf(id project.ID) []project.Key {
	if r == nil {
		return nil
	}

	keys := r.keys.Having(project.Key{Project: id}.Terms()...)
	slices.SortFunc(keys, func(a, b project.Key) int { return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.ID, b.ID)) })
	return keys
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
