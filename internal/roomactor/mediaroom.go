package roomactor

import (
	"fmt"

	"github.com/fjord-media/fjord/internal/base/actor"
	"github.com/fjord-media/fjord/internal/room"
)

// mediaRoom is the room's media, begun when it is first wanted: a room nobody
// joins costs none.
func (e *entry) mediaRoom() (MediaRoom, error) {
	if e.local.media == nil {
		return nil, room.ErrNoMedia
	}
	e.mediaMu.Lock()
	defer e.mediaMu.Unlock()
	if e.media != nil {
		return e.media, nil
	}
	if e.hasEnded() {
		return nil, room.ErrNotFound
	}
	media, err := e.local.media.NewRoom(MediaRoomOptions{
		ID: e.id, VideoCodec: e.videoCodec(), Events: e.mediaEvent, Forwarded: e.addTracks, Crashed: e.mediaCrashed,
	})
	if err != nil {
		return nil, fmt.Errorf("start media of room %s: %w", e.id, err)
	}
	e.media = media
	return media, nil
}

// startedMedia is the room's media, nil if nobody has wanted it yet.
func (e *entry) startedMedia() MediaRoom {
	e.mediaMu.Lock()
	defer e.mediaMu.Unlock()
	return e.media
}

// videoCodec is empty if the room accepts any.
func (e *entry) videoCodec() string {
	if snap := e.snap.Load(); snap != nil && snap.header.Config.VideoCodec != nil {
		return *snap.header.Config.VideoCodec
	}
	return ""
}

// editOptions runs a rule that may replace the room's options. The media remain after the last peer
// has left, so they need the new video codec.
func (r *roomActor) editOptions(self *actor.Self, run rule) error {
	err := r.edit(self, run)
	if media := r.entry.startedMedia(); media != nil {
		media.SetVideoCodec(r.entry.videoCodec())
	}
	return err
}

// closeMedia comes after the room has ended: no media begins later.
func (e *entry) closeMedia() {
	e.mediaMu.Lock()
	media := e.media
	e.media = nil
	e.mediaMu.Unlock()
	if media != nil {
		media.Close()
	}
}

func (e *entry) mediaEvent(m MediaEvent) {
	_ = e.local.system.Send(e.actor(), m) // no actor: the room has ended
}

func (e *entry) mediaCrashed(err error) {
	_ = e.local.system.Exit(e.actor(), fmt.Errorf("media of the room: %w", err)) // likewise
}
