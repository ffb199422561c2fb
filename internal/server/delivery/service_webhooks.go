package delivery

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/cluster"
	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
)

func (s *Service) newWebhooks(ctx context.Context) *httpapi.Webhooks {
	cfg := &s.opts.Config
	allow := cfg.WebhookAllow

	var onlyJSON *bool
	if cfg.WebhookFormat != "" {
		onlyJSON = new(cfg.WebhookFormat == config.WebhookJSON)
	}

	return httpapi.NewWebhooks(ctx, s.withLiveKitWebhooks(httpapi.WebhookOptions{
		Logger:  s.opts.Logger.Slog("webhook"),
		Allow:   httpapi.AddressRule{Public: allow.Public, Prefixes: allow.Prefixes, Hosts: allow.Hosts},
		Secrets: s.opts.WebhookSecrets, Topics: cfg.WebhookTopics, JSON: onlyJSON, Log: s.events.log, RetryFor: cfg.WebhookRetryTime,
		DefaultURL: string(cfg.WebhookURL), OldURL: string(cfg.OldWebhookURL), Projects: s.opts.Projects,
	}))
}

// withLiveKitWebhooks needs no URL and no key, because projects have their own.
func (s *Service) withLiveKitWebhooks(o httpapi.WebhookOptions) httpapi.WebhookOptions {
	o.Translator = &httpapi.LiveKitWebhooks{Keys: s.opts.LiveKitKeys, URL: string(s.opts.Config.LiveKit.WebhookURL), Projects: o.Projects}
	for _, url := range s.opts.Config.LiveKit.WebhookURLs() {
		o.TranslatedURLs = append(o.TranslatedURLs, string(url))
	}
	return o
}

// followProjects applies a project's new URL or secret at once to the webhooks that wait.
func (s *Service) followProjects(changes <-chan struct{}) func(context.Context) error {
	return func(ctx context.Context) error {
		for {
			select {
			case <-ctx.Done():
				return nil
			case <-changes:
				s.Hooks.ProjectsChanged()
			}
		}
	}
}

// Precede comes before Notify, and before any other use of the event.
func (s *Service) Precede(e room.Event) {
	if !s.opts.Config.Dist.Enabled { // restoring a room may end it
		s.previous.Precede(e, s.opts.Began)
	}
}

// Notify takes the events of this node's rooms, in the rooms' goroutines.
func (s *Service) Notify(e room.Event) {
	if !room.OutlivesRoom(e) { // package recordings posts those to the URL that the recording stored
		s.Hooks.Notify(e)
	} else if call, ok := e.(room.CallStateChanged); ok {
		s.Hooks.Deliver(call.Webhook, e)
	}
	s.translate(e, true)
}

// Skip is Notify for an event that gets no webhook.
func (s *Service) Skip(e room.Event) {
	s.Hooks.Skip(e)
	s.translate(e, false)
}

// Publish sends an event that may follow the end of its room to the sockets of all nodes, and to a webhook URL.
func (s *Service) Publish(url string, e room.Event) {
	s.opts.Bus.Publish(e)
	s.Hooks.Deliver(url, e)
}

// SendLostRoom is cluster.Options.Orphan.
func (s *Service) SendLostRoom(url string, e room.Event) bool { return s.lost.sendLostRoom(url, e) }

// RefuseLostRooms leaves further lost rooms to the other nodes.
func (s *Service) RefuseLostRooms() { s.lost.refuseLostRooms() }

// SpanningWebhooks is cluster.Spanning.Webhooks.
func (s *Service) SpanningWebhooks() cluster.WebhookSender {
	return spanningWebhooks{s.Hooks, s.previous}
}

// translate takes the events of this node's rooms that do not span.
func (s *Service) translate(e room.Event, send bool) {
	if s.events.translates(string(e.Room())) && !room.OutlivesRoom(e) {
		appendAll(s.Hooks, s.Hooks.Translator.Translate(e, s.opts.Rooms().Header(e.Room()), send))
	}
}

func appendAll(hooks *httpapi.Webhooks, records []eventlog.Record) {
	for _, r := range records {
		hooks.Append(r)
	}
}

// endWebhooks sends what waits, as long as receivers take it and for flushTime at most.
func (s *Service) endWebhooks(ctx context.Context, flushTime, closeTime time.Duration) error {
	limit, cancel := context.WithTimeout(ctx, flushTime)
	defer cancel()
	s.Hooks.Flush(limit, hookQuiet)
	ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTime)
	defer cancel()
	return s.Hooks.Close(ending, 0)
}
