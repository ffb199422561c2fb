package projects

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/base/brand"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

// MaxKeys is how many keys a project has at once. The whole server has as many read-only ones.
const MaxKeys = 100

// The refusals of the operator's requests. Any change can also fail with statestore.ErrNotStored.
var (
	ErrNotFound    = errors.New("the project does not exist")
	ErrKeyNotFound = errors.New("the key does not exist")
	ErrNameTaken   = errors.New("a project with this name exists")
	ErrAmbiguous   = errors.New("several projects have this name")
	ErrTooManyKeys = fmt.Errorf("there are %d keys already; revoke one", MaxKeys)
	ErrWebhookKey  = errors.New("livekitWebhookKey must be the id of one of the project's keys that is not read-only")
	// ErrOldMember says that a node would not keep projects apart.
	ErrOldMember = errors.New("every media server of the cluster must be a Fjord node")
	// ErrSilent says that a node which may know more does not respond.
	ErrSilent = errors.New("a node does not respond")
)

// List returns the projects of all nodes, sorted by id, and fetches their keys. It names the nodes that may have more.
func (r *Registry) List(ctx context.Context) (_ []Project, missing []nodes.Missing) {
	missing = slices.Concat(r.keys.Gather(ctx, sharedrecord.Selection{}), r.projects.Gather(ctx, sharedrecord.Selection{}))
	return r.projects.Values(), unreachable(missing)
}

// ServerKeys is List for the keys of the whole server.
func (r *Registry) ServerKeys(ctx context.Context) (_ []project.Key, missing []nodes.Missing) {
	missing = r.keys.Gather(ctx, sharedrecord.Selection{})
	return r.KeysOf(""), unreachable(missing)
}

// unreachable has each node once, and is never nil. One that knows no projects has none.
func unreachable(missing []nodes.Missing) []nodes.Missing {
	missing = slices.DeleteFunc(append([]nodes.Missing{}, missing...), func(m nodes.Missing) bool { return m.Code != nodes.CodeUnreachable })
	slices.SortStableFunc(missing, func(a, b nodes.Missing) int { return cmp.Compare(a.Node, b.Node) })
	return slices.CompactFunc(missing, func(a, b nodes.Missing) bool { return a.Node == b.Node })
}

// Find takes an id or a name, as a user types it. ErrNotFound, ErrAmbiguous, ErrSilent.
func (r *Registry) Find(ctx context.Context, text string) (Project, error) {
	text = project.Typed(text)
	if project.ID(text).Valid() {
		return find(ctx, r, r.projects, text, ErrNotFound)
	}

	// At a node that is behind, a name may still be that of a deleted project.
	var lacking []nodes.Missing
	if r.mayBeStale(ctx) || len(r.projects.Having(text)) == 0 {
		lacking = r.projects.Gather(ctx, sharedrecord.Selection{})
	}

	named := r.projects.Having(text)
	switch len(named) {
	case 0:
		return Project{}, notFound(ErrNotFound, lacking)
	case 1:
		return named[0], nil
	}
	return Project{}, fmt.Errorf("%w, so name one by its id: %s or %s", ErrAmbiguous, named[0].ID, named[1].ID)
}

// find asks the other nodes for a row that this one has never had, or that may have changed.
func find[V any](ctx context.Context, r *Registry, table sharedrecord.Table[V], key string, unknown error) (V, error) {
	var lacking []nodes.Missing
	if _, found := table.Get(key); !table.Deleted(key) && (r.mayBeStale(ctx) || !found) {
		lacking = table.Gather(ctx, sharedrecord.WithKeys(key))
	}

	value, found := table.Get(key)
	switch {
	case found:
		return value, nil
	case table.Deleted(key):
		return value, unknown
	}
	return value, notFound(unknown, lacking)
}

// notFound is ErrSilent instead while a node that may have the item has not responded.
func notFound(err error, lacking []nodes.Missing) error {
	names := nodes.Unreachable(lacking)
	if len(names) == 0 {
		return err
	}
	return fmt.Errorf("%s on the nodes that respond, but %w: %s. %s", err.Error(), ErrSilent, strings.Join(names, ", "), ForgetAdvice(names))
}

// ForgetAdvice is the remedy for a response that lacks some nodes.
func ForgetAdvice(names []string) string {
	return "If a node will not return, the operator runs: fjord forget " + names[0]
}

// Create makes a project with its first key. project.ErrName, ErrNameTaken, ErrOldMember, ErrSilent, ErrLogosFull.
func (r *Registry) Create(ctx context.Context, name string, settings Settings, logo brand.Logo) (Project, project.Key, error) {
	id, err := project.NewID(name)
	if err == nil && settings.LiveKitWebhookKey != "" {
		err = ErrWebhookKey
	}
	if err == nil {
		err = r.checkMembers(ctx)
	}
	if err != nil {
		return Project{}, project.Key{}, err
	}

	r.managing.Lock()
	defer r.managing.Unlock()
	if len(r.projects.Having(name)) > 0 {
		return Project{}, project.Key{}, ErrNameTaken
	}

	if !logo.IsZero() {
		if err := r.SetLogo(ctx, id, logo); err != nil {
			return Project{}, project.Key{}, err
		}
	}

	// The key comes first: it opens nothing without its project, and no project is ever seen without it.
	p := Project{ID: id, Created: time.Now().UTC(), WebhookSecret: newWebhookSecret(), Settings: settings}
	key := project.NewKey(id, false, "")
	if err := r.keys.Write(ctx, key.ID, key); err != nil {
		return Project{}, project.Key{}, err
	}
	return p, key, r.projects.Write(ctx, string(id), p)
}

// checkMembers refuses a project while a member would ignore it, and give its jobs and events to anyone. It also
// fetches the names that are taken.
func (r *Registry) checkMembers(ctx context.Context) error {
	for _, m := range r.projects.Gather(ctx, sharedrecord.Selection{}) {
		if m.Code == nodes.CodeUnsupported {
			return fmt.Errorf("%w, and %s is not", ErrOldMember, m.Node)
		}
	}
	return nil
}

// newWebhookSecret has the form of Standard Webhooks.
func newWebhookSecret() string {
	secret := make([]byte, 32)
	_, _ = rand.Read(secret) // it never fails
	return "whsec_" + base64.StdEncoding.EncodeToString(secret)
}

// Change edits the settings of a project, and gives it a new webhook secret if that is asked for.
// ErrNotFound, ErrWebhookKey, and the error of edit.
func (r *Registry) Change(ctx context.Context, id project.ID, newSecret bool, edit func(*Settings) error) (changed Project, _ error) {
	r.projects.Refresh(ctx, sharedrecord.Selection{ID: string(id)})
	err := r.projects.Change(ctx, string(id), func() (Project, error) {
		p, found := r.Get(id)
		if !found {
			return p, ErrNotFound
		}

		named := p.LiveKitWebhookKey
		if err := edit(&p.Settings); err != nil {
			return p, err
		}
		key, _ := r.LocalKey(p.LiveKitWebhookKey)
		isNewKey := p.LiveKitWebhookKey != named && p.LiveKitWebhookKey != ""
		if isNewKey && (key.Project != id || key.ReadOnly) {
			return p, ErrWebhookKey
		}

		if newSecret {
			p.WebhookSecret = newWebhookSecret()
		}
		changed = p
		return p, nil
	})
	return changed, err
}

// Delete ends a project with its keys and its logo. That is in force also after statestore.ErrNotStored.
func (r *Registry) Delete(ctx context.Context, id project.ID) error {
	err := cmp.Or(r.projects.Delete(ctx, string(id)), r.logos.Delete(ctx, string(id)))
	for _, key := range r.KeysOf(id) { // they are void already, and this erases their secrets
		err = cmp.Or(err, r.keys.Delete(ctx, key.ID))
	}
	return err
}

// AddKey makes a key of a project, or a read-only one for the whole server. ErrTooManyKeys.
func (r *Registry) AddKey(ctx context.Context, of project.ID, readOnly bool, label string) (project.Key, error) {
	r.managing.Lock()
	defer r.managing.Unlock()
	if len(r.KeysOf(of)) >= MaxKeys {
		return project.Key{}, ErrTooManyKeys
	}

	key := project.NewKey(of, readOnly, label)
	return key, r.keys.Write(ctx, key.ID, key)
}

// RevokeKey is in force also after statestore.ErrNotStored. It returns the nodes that do not know of it yet, and
// succeeds for a key that is revoked already. ErrKeyNotFound, ErrSilent.
func (r *Registry) RevokeKey(ctx context.Context, of project.ID, id string) (lacking []string, _ error) {
	key, err := find(ctx, r, r.keys, id, ErrKeyNotFound)
	if err == nil && key.Project != of {
		return nil, ErrKeyNotFound
	}
	if err != nil && !r.keys.Deleted(id) {
		return nil, err
	}

	if err := r.keys.Delete(ctx, id); err != nil {
		return nil, err
	}
	return r.keys.Confirm(ctx, id), nil
}

// Unaware names the expected nodes that lack the deletion of a project.
func (r *Registry) Unaware(ctx context.Context, id project.ID) []string {
	return r.projects.Confirm(ctx, string(id))
}

// DeletedAs finds the project whose deletion a request repeats. An id names one for good. A name does so only while a node
// lacks the deletion, and no later project has taken it.
func (r *Registry) DeletedAs(text string) (project.ID, bool) {
	text = project.Typed(text)
	if r.Deleted(project.ID(text)) {
		return project.ID(text), true
	}

	for _, key := range r.projects.Unconfirmed() {
		if id := project.ID(key); id.Name() == text {
			return id, len(r.projects.Having(text)) == 0
		}
	}
	return "", false
}
