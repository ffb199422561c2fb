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

// List is All after asking the other nodes for projects and keys.
func (r *Registry) List(ctx context.Context) []Project {
	r.keys.List(ctx)
	return r.projects.List(ctx)
}

// Find takes an id or a name. ErrNotFound, ErrAmbiguous, ErrSilent.
func (r *Registry) Find(ctx context.Context, text string) (Project, error) {
	if project.ID(text).Valid() {
		p, found, silent := r.projects.Find(ctx, text)
		return p, missing(found, silent, ErrNotFound)
	}

	named, silent := r.named(text), []string(nil)
	if len(named) == 0 {
		silent = r.projects.Refresh(ctx, sharedrecord.Selection{})
		named = r.named(text)
	}

	switch len(named) {
	case 0:
		return Project{}, missing(false, silent, ErrNotFound)
	case 1:
		return named[0], nil
	}
	return Project{}, fmt.Errorf("%w, so name one by its id: %s or %s", ErrAmbiguous, named[0].ID, named[1].ID)
}

func missing(found bool, silent []string, notFound error) error {
	switch {
	case found:
		return nil
	case len(silent) > 0:
		return fmt.Errorf("%w: %s", ErrSilent, strings.Join(silent, ", "))
	}
	return notFound
}

func (r *Registry) named(name string) []Project {
	return slices.DeleteFunc(r.All(), func(p Project) bool { return p.ID.Name() != name })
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
	if len(r.named(name)) > 0 {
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

// checkMembers refuses a project while a member would ignore it, and give its jobs and events to anyone.
func (r *Registry) checkMembers(ctx context.Context) error {
	for _, reply := range nodes.Replies(ctx, r.nodes, r.projects.Request(), []byte("{}")) {
		if errors.Is(reply.Err, nodes.ErrUnsupported) {
			return fmt.Errorf("%w, and %s is not", ErrOldMember, reply.Node)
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
func (r *Registry) RevokeKey(ctx context.Context, of project.ID, id string) (silent []string, _ error) {
	key, found, silent := r.keys.Find(ctx, id)
	if found && key.Project != of {
		return nil, ErrKeyNotFound
	}
	if err := missing(found || r.keys.Deleted(id), silent, ErrKeyNotFound); err != nil {
		return nil, err
	}

	if err := r.keys.Delete(ctx, id); err != nil {
		return nil, err
	}
	return r.keys.Confirm(ctx, id), nil
}

// Unaware names the nodes that lack the present state of a project, such as its deletion.
func (r *Registry) Unaware(ctx context.Context, id project.ID) []string {
	return r.projects.Confirm(ctx, string(id))
}
