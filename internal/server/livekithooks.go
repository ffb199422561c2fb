package server

import (
	"context"
	"errors"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/unexported"
	"github.com/fjord-media/fjord/internal/events/eventcluster"
	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/room"
)

// withLiveKitWebhooks needs no URL, because this node may adopt the webhooks of one that has it.
func (s *server) withLiveKitWebhooks(o httpapi.WebhookOptions) httpapi.WebhookOptions {
	if keys := s.liveKitKeys(); len(keys) > 0 {
		o.Translator = &httpapi.LiveKitWebhooks{Keys: keys, URL: string(s.cfg.LiveKit.WebhookURL)}
		for _, url := range s.cfg.LiveKit.WebhookURLs() {
			o.TranslatedURLs = append(o.TranslatedURLs, string(url))
		}
	}
	return o
}

// translate takes the events of this node's rooms that do not span.
func (f *frontend) translate(e room.Event, send bool) {
	if f.hooks.Translator != nil && !room.OutlivesRoom(e) {
		withoutPeers := unexported.Of[func(room.ID) room.Room](f.server.rooms)
		f.appendAll(f.hooks.Translator.Translate(e, withoutPeers(e.Room()), send))
	}
}

func (f *frontend) appendAll(records []eventlog.Record) {
	for _, r := range records {
		f.hooks.Append(r)
	}
}

// translateLostRoom ends a room that has died with another node. Only the copies of that node's log
// know its participants.
func (f *frontend) translateLostRoom(e room.Event) {
	crash, _ := e.(room.RoomCrashed)
	lost, ok := errors.AsType[*room.LostRoomError](crash.Reason)
	if !ok || f.hooks.Translator == nil {
		return
	}
	f.group.Go("lost room", func(ctx context.Context) error {
		f.lostRoomMu.Lock()
		defer f.lostRoomMu.Unlock()
		f.appendAll(f.server.unfinishedTranslations(ctx, string(crash.ID)).Close(string(crash.ID), lost.At, false, nil))
		return nil
	})
}

// unfinishedTranslations reads the logs of all nodes.
func (s *server) unfinishedTranslations(ctx context.Context, id string) httpapi.LiveKitUnfinished {
	open, replay := httpapi.LiveKitUnfinished{}, s.events.replay
	replay.Verbatim = true
	for page := (eventcluster.Page{More: s.cfg.LiveKit.WebhookURL != ""}); page.More && ctx.Err() == nil; {
		page = replay.Read(ctx, page.Next, id, eventcluster.MaxPage)
		for _, r := range page.Records {
			open.Add(r)
		}
	}
	return open
}
