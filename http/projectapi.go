package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/services/projects"
	"github.com/fjord-media/fjord/internal/services/usage"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// projectLimit bounds a request, which waits for the disk and the other nodes.
const projectLimit = 20 * time.Second

// projectAPI lets the operator manage projects and keys.
type projectAPI struct {
	registry *projects.Registry
	meter    *usage.Meter
	rooms    func() room.Service // finds a room on any node
	errors   errorWriter
}

func newProjectAPI(o Options, errs errorWriter) *projectAPI {
	a := &projectAPI{registry: o.Projects, meter: o.Usage, rooms: func() room.Service { return o.Rooms }, errors: errs}
	if o.Admission != nil {
		a.rooms = o.Admission.Rooms
	}
	return a
}

// projectHandler returns the response's data, or nil for 204. p is that of the path, if it names one.
type projectHandler func(ctx context.Context, c *gin.Context, p projects.Project) (any, error)

// clusterList is the data of a handler to which nodes may have failed to contribute.
type clusterList struct {
	Data         any             `json:"data"`
	MissingNodes []nodes.Missing `json:"missingNodes"`
}

func (a *projectAPI) routes(auth gin.IRoutes) {
	if a.registry == nil {
		return
	}
	route := func(method, path string, status int, handle projectHandler) {
		auth.Handle(method, path, func(c *gin.Context) { a.serve(c, status, handle) })
	}

	route("POST", "/project", http.StatusCreated, a.create)
	route("GET", "/project", http.StatusOK, a.list)
	route("GET", "/project/:project", http.StatusOK, a.show)
	route("PATCH", "/project/:project", http.StatusOK, a.change)
	route("DELETE", "/project/:project", http.StatusNoContent, a.delete)
	route("POST", "/project/:project/key", http.StatusCreated, a.addKey)
	route("DELETE", "/project/:project/key/:key", http.StatusNoContent, a.revokeKey)
	route("POST", "/key", http.StatusCreated, a.addKey)
	route("GET", "/key", http.StatusOK, a.listKeys)
	route("DELETE", "/key/:key", http.StatusNoContent, a.revokeKey)
}

func (a *projectAPI) serve(c *gin.Context, status int, handle projectHandler) {
	ctx, cancel := context.WithTimeout(c.Request.Context(), projectLimit)
	defer cancel()

	p, err := a.named(ctx, c)
	var result any
	if err == nil {
		result, err = handle(ctx, c, p)
	}

	c.Header("Cache-Control", "no-store")
	switch list, isList := result.(clusterList); {
	case err != nil:
		a.failed(c, err)
	case result == nil:
		noContent(c)
	case isList:
		if names := nodes.Unreachable(list.MissingNodes); len(names) > 0 {
			advise(c.Writer, "the latest changes of "+strings.Join(names, ", ")+" may be missing")
		}
		writeJSON(c.Writer, status, list)
	default:
		writeJSON(c.Writer, status, data{result})
	}
}

// named finds the project of the path. The deletion of a project can be repeated, until it is complete.
func (a *projectAPI) named(ctx context.Context, c *gin.Context) (projects.Project, error) {
	text, isNamed := c.Params.Get("project")
	if !isNamed {
		return projects.Project{}, nil
	}
	if c.Request.Method != http.MethodDelete {
		return a.registry.Find(ctx, text)
	}

	if id, isRepeated := a.registry.DeletedAs(text); isRepeated {
		return projects.Project{ID: id}, nil
	}
	return a.registry.Find(ctx, text)
}

// errIncomplete says that a deletion is in force here, but not yet everywhere.
var errIncomplete = errors.New("it is in force on the nodes that respond; repeat the request with that id to learn when it is complete")

func (a *projectAPI) failed(c *gin.Context, err error) {
	is := func(targets ...error) bool {
		return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
	}

	var status int
	switch _, isInput := errors.AsType[*room.InputError](err); {
	case isInput, is(project.ErrName, projects.ErrWebhookKey, errUnusable):
		status = http.StatusBadRequest
	case is(projects.ErrNotFound, projects.ErrKeyNotFound):
		status = http.StatusNotFound
	case is(projects.ErrNameTaken, projects.ErrAmbiguous, projects.ErrTooManyKeys, projects.ErrOldMember, projects.ErrLogosFull, sharedrecord.ErrFull):
		status = http.StatusConflict
	case is(projects.ErrSilent, statestore.ErrNotStored, errIncomplete, errPartial):
		status = http.StatusServiceUnavailable
	default:
		a.errors.internalError(c, err)
		return
	}
	writeError(c.Writer, status, explainInput(err).Error())
}

func (a *projectAPI) create(ctx context.Context, c *gin.Context, _ projects.Project) (any, error) {
	var settings projects.Settings
	if err := readProjectSettings(paramsOf(c.Request), &settings); err != nil {
		return nil, err
	}

	logo, _, err := readLogo(paramsOf(c.Request))
	if err != nil {
		return nil, err
	}

	given, _ := paramsOf(c.Request).get("name")
	name, _ := given.(string)
	p, key, err := a.registry.Create(ctx, project.Typed(name), settings, logo)
	if err != nil {
		return nil, err
	}

	j := a.describe(c, p)
	j.WebhookSecret, j.Key = p.WebhookSecret, new(describeKey(key))
	j.Key.Secret = key.Secret
	notesOf(c).created = string(p.ID)
	return j, nil
}

func (a *projectAPI) list(ctx context.Context, c *gin.Context, _ projects.Project) (any, error) {
	all, missing := a.registry.List(ctx)
	return clusterList{showAll(all, func(p projects.Project) projectJSON { return a.describe(c, p) }), missing}, nil
}

func (a *projectAPI) show(_ context.Context, c *gin.Context, p projects.Project) (any, error) {
	return a.describe(c, p), nil
}

func (a *projectAPI) change(ctx context.Context, c *gin.Context, p projects.Project) (any, error) {
	given := paramsOf(c.Request)
	renews, err := optionalFlag(given, "newWebhookSecret")
	if err != nil {
		return nil, err
	}

	logo, hasLogo, err := readLogo(given)
	if err != nil {
		return nil, err
	}

	p, err = a.registry.Change(ctx, p.ID, renews, func(s *projects.Settings) error { return readProjectSettings(given, s) })
	if err == nil && hasLogo {
		err = a.registry.SetLogo(ctx, p.ID, logo)
	}

	j := a.describe(c, p)
	if renews {
		j.WebhookSecret = p.WebhookSecret
	}
	return j, err
}

// delete responds when the rooms have ended. Each node also ends those that it has itself, see projects.Registry.EndRooms.
func (a *projectAPI) delete(ctx context.Context, _ *gin.Context, p projects.Project) (any, error) {
	stored := a.registry.Delete(ctx, p.ID)
	unaware := a.registry.Unaware(ctx, p.ID)
	if err := projects.DeleteRooms(ctx, a.rooms(), p.ID); err != nil {
		return nil, fmt.Errorf("%s is deleted, but not all its rooms have ended (%w): %w", p.ID, err, errIncomplete)
	}
	return nil, cmp.Or(stored, incomplete(string(p.ID)+" is deleted", unaware))
}

func incomplete(done string, unaware []string) error {
	if len(unaware) == 0 {
		return nil
	}
	return fmt.Errorf("%s, but %s does not respond: %w. %s", done, strings.Join(unaware, ", "), errIncomplete, projects.ForgetAdvice(unaware))
}

func (a *projectAPI) addKey(ctx context.Context, c *gin.Context, p projects.Project) (any, error) {
	readOnly, label, err := readKey(paramsOf(c.Request), p.ID)
	if err != nil {
		return nil, err
	}

	key, err := a.registry.AddKey(ctx, p.ID, readOnly, label)
	if err != nil {
		return nil, err
	}

	j := describeKey(key)
	j.Secret, notesOf(c).created = key.Secret, key.ID
	return j, nil
}

func (a *projectAPI) listKeys(ctx context.Context, _ *gin.Context, _ projects.Project) (any, error) {
	keys, missing := a.registry.ServerKeys(ctx)
	return clusterList{showAll(keys, describeKey), missing}, nil
}

// revokeKey also takes a key's secret, which is what its owner finds in a leak.
func (a *projectAPI) revokeKey(ctx context.Context, c *gin.Context, p projects.Project) (any, error) {
	id := withoutSecret(c.Param("key"))
	unaware, err := a.registry.RevokeKey(ctx, p.ID, id)
	return nil, cmp.Or(err, incomplete(id+" is revoked", unaware))
}
