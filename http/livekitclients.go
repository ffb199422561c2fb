package httpapi

import (
	"errors"

	"github.com/fjord-media/fjord/http/internal/livekit/rtc"
	"github.com/fjord-media/fjord/internal/room"
)

// liveKitClients is the handler of the paths below /rtc, or nil.
func (a *api) liveKitClients() *rtc.Handler {
	if a.LiveKit == nil || a.Sockets == nil {
		return nil
	}

	all := a.Admission.liveKitRooms()
	all.Egress = a.liveKitEgress()
	return &rtc.Handler{
		Keys: a.LiveKit.Keys, Sockets: a.Sockets, Log: a.Logger, Refusals: a.warnings, Joining: a.LiveKit.Joining, Sessions: a.LiveKit.Sessions,
		Audit:    a.Audit,
		Draining: func() bool { return a.Ready != nil && errors.Is(a.Ready(), room.ErrDraining) },
		Admission: rtc.Admission{
			Rooms: all, AutoCreate: !a.LiveKit.NoAutoCreate,
			Deletions: &a.Admission.Deletions, Removed: a.Admission.Removed, Limits: a.Admission.Limits, CheckJob: a.LiveKit.Agents.CheckJob,
		},
	}
}
