package webhook

import (
	"cmp"
	"encoding/base64"
	"errors"
	"strings"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/services/projects"
)

// Records and queues have these in place of a project's two URLs. Each attempt looks the URL and the secret up, so
// a change applies to what waits, also after a restart and on a node that takes over.
const (
	projectURL           = "project://webhook"
	projectTranslatedURL = "project://livekit-webhook"
)

var (
	// errUnknownProject makes a webhook wait, because this node may receive the project later.
	errUnknownProject = connectError{errors.New("this node does not have the project of the room yet")}
	// errNoReceiver ends a webhook without a request. A deleted project has no secret left to sign with.
	errNoReceiver = errors.New("the project was deleted, or has no webhook URL")
)

// Projects returns the node's registry, which is opened later than the Sender. nil: there are no projects.
type Projects func() *projects.Registry

// Registry may be nil, and then has no projects.
func (p Projects) Registry() *projects.Registry {
	if p == nil {
		return nil
	}
	return p()
}

// TranslatedURL is the URL for a record of the Translator: ofServer, unless the room has a project.
// With "", no record is needed.
func (p Projects) TranslatedURL(id room.ID, ofServer string) string {
	if owner := project.Of(id); owner != "" {
		return p.ifReceived(route{owner, projectTranslatedURL})
	}
	return ofServer
}

// TranslatedURL is Projects.TranslatedURL with this node's settings.
func (w *Sender) TranslatedURL(id room.ID) string {
	return w.Projects.TranslatedURL(id, cmp.Or(w.TranslatedURLs...))
}

// ifReceived returns the receiver's URL, or "" if it is certain that nothing would be sent.
func (p Projects) ifReceived(to route) string {
	if _, err := p.target(to); errors.Is(err, errNoReceiver) {
		return ""
	}
	return to.url
}

// route is where a queue's events go. Projects share no queue, also if their URLs are equal.
type route struct {
	project project.ID
	url     string
}

// routeIn ignores the server's URLs. A project's room has only its own URL, or one of its project.
func routeIn(id room.ID, stored string, translated bool) route {
	to := route{project.Of(id), stored}
	switch {
	case translated && !isOwn(stored):
		to.url = projectTranslatedURL
	case !translated && (room.IsDefaultWebhook(stored) || stored == projectTranslatedURL):
		to.url = projectURL
	}
	return to
}

// target is what a project's settings make of a route now.
type target struct {
	url         string
	secret      string // or the id of the key that signs LiveKit's format
	isOperators bool   // the operator has set the URL, so it may be private
}

// target fails with errUnknownProject or errNoReceiver.
func (p Projects) target(to route) (target, error) {
	settings, found := p.Registry().Get(to.project)
	if !found && !p.Registry().Deleted(to.project) {
		return target{}, errUnknownProject
	}

	t := target{url: to.url, secret: settings.WebhookSecret}
	switch to.url {
	case projectURL:
		t.url, t.isOperators = settings.WebhookURL, true
	case projectTranslatedURL:
		t.url, t.isOperators = settings.LiveKitWebhookURL, true
	}
	if !found || t.url == "" {
		return target{}, errNoReceiver
	}

	if to.url == projectTranslatedURL {
		key, _ := p.Registry().WebhookKey(to.project)
		t.secret = key.ID
	}
	return t, nil
}

func (t target) signingKeys() signingKeys {
	key, _ := base64.StdEncoding.DecodeString(strings.TrimPrefix(t.secret, "whsec_")) // package projects has encoded it
	return signingKeys{key}
}

// originOf is the receiver's origin for the log and the operator.
func (p Projects) originOf(to route) string {
	t, _ := p.target(to) // without a URL, the placeholder is shown
	return originOf(cmp.Or(t.url, to.url))
}

// ProjectsChanged ends the backoff of the webhooks whose project has another URL or secret, has become known or
// was deleted.
func (w *Sender) ProjectsChanged() {
	w.dispatcher.retryNow(func(to *urlQueue) bool {
		before := to.target
		now, err := w.Projects.target(to.route)
		to.target = now
		return now != before || errors.Is(err, errNoReceiver)
	})
}
