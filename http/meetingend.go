package httpapi

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
	"github.com/fjord-media/fjord/internal/rules/roomattr"
	"github.com/fjord-media/fjord/internal/services/hostrec"
)

// meetingEnd ends a meeting for a host's button and for the backend.
type meetingEnd struct {
	rooms room.Service
	log   *slog.Logger
}

// carryOut keeps the room, and so its invitations. The components go first, so that none gets the next
// meeting, and a request that has failed halfway can be repeated.
func (m meetingEnd) carryOut(ctx context.Context, r room.Room) error {
	recordings, err := m.stopListeners(ctx, r)
	if err != nil {
		return err
	}

	began, end := time.Now(), roomattr.End{At: roomattr.LastEnd(r.Attributes).At, Components: recordings}
	if err := m.completeFiles(ctx, r.ID, &end); err != nil {
		return err
	}
	if err := m.rooms.Moderate(ctx, r.ID, room.HostAction{Command: admit.Command{Tool: admit.End}}); err != nil {
		return err
	}

	// After a slow end, the recordings may have taken the last words for the next meeting's first.
	if time.Since(began) > component.LeaveTime/2 {
		return m.completeFiles(ctx, r.ID, &end)
	}
	return nil
}

// stopListeners stops the components that belong to the meeting, and returns the backend's recordings.
func (m meetingEnd) stopListeners(ctx context.Context, r room.Room) (recordings []string, _ error) {
	if len(r.Components) == 0 {
		return nil, nil
	}
	if life, err := m.rooms.Life(ctx, r.ID); err != nil || life == 0 { // Fishjam would stop them, and then refuse the end
		return nil, cmp.Or(err, error(admit.ErrNoHostTools))
	}

	for _, c := range r.Components {
		var err error
		switch {
		case hostrec.Owns(r, c):
			err = stopHostRecording(ctx, m.rooms, m.log, r, c.ID)
		case isLiveListener(c):
			err = m.rooms.DeleteComponent(ctx, r.ID, c.ID)
		case c.Type == room.ComponentRecording || room.WritesSegments(c):
			recordings = append(recordings, c.ID)
		}
		if err != nil && !errors.Is(err, room.ErrComponentNotFound) {
			return nil, err
		}
	}
	return recordings, nil
}

// completeFiles has the backend's recordings complete their files, see component.ByMeeting.
func (m meetingEnd) completeFiles(ctx context.Context, id room.ID, end *roomattr.End) error {
	if len(end.Components) == 0 {
		return nil
	}

	end.At = max(end.At+1, time.Now().UnixMicro())
	err := m.rooms.Moderate(ctx, id, room.SetAttributes{Changes: end.Changes()})
	if errors.Is(err, room.ErrNotStored) { // it has taken effect, and the meeting must end on a full disk too
		return nil
	}
	return err
}

// isLiveListener reports whether a component passes the meeting on to viewers or to a phone. Other segments are a recording.
func isLiveListener(c room.Component) bool {
	if room.WritesSegments(c) {
		return c.Properties[component.LiveProperty] == true
	}
	return c.Type == room.ComponentHLS || c.Type == room.ComponentRTMP || c.Type == room.ComponentSIP
}
