package auth

import (
	"errors"
	"fmt"

	"github.com/fjord-media/fjord/http/internal/livekit/fields"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// RoomConfiguration reads what the token asks of a new room, and refuses what Fjord would not do.
func (c Claims) RoomConfiguration() (*lkpb.RoomConfiguration, error) {
	if c.RoomPreset != "" {
		return nil, fmt.Errorf("%w roomPreset (put the settings into roomConfig)", fields.ErrUnsupported)
	}

	config := &lkpb.RoomConfiguration{}
	if len(c.RoomConfig) == 0 || string(c.RoomConfig) == "null" {
		return config, nil
	}

	err := fields.ReadClaim(c.RoomConfig, config)
	wasAdmitted := c.Refresh.Peer != "" // a participant of a running call must be able to reconnect
	if err == nil || (wasAdmitted && errors.Is(err, fields.ErrUnsupported)) {
		return config, nil
	}
	return nil, fmt.Errorf("roomConfig: %w", err)
}
