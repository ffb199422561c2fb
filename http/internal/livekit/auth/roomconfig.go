package auth

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/http/internal/livekit/fields"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// secretFields are those of an egress, in lower case and without underscores. A stream's URL has its key.
var secretFields = []string{"secret", "sessiontoken", "credentials", "accountkey", "password", "urls", "destinations"}

// RoomConfiguration reads what the token asks of a new room, and refuses what Fjord would not do.
func (c Claims) RoomConfiguration() (config *lkpb.RoomConfiguration, warnings []string, err error) {
	config = &lkpb.RoomConfiguration{}
	if len(c.RoomConfig) > 0 && string(c.RoomConfig) != "null" {
		warnings, err = fields.ReadJSON(c.RoomConfig, config)
	}
	if err != nil {
		err = fmt.Errorf("roomConfig: %w", err)
	}
	if c.RoomPreset != "" {
		err = cmp.Or(err, fmt.Errorf("%w roomPreset (put the settings into roomConfig)", fields.ErrUnsupported))
	}
	err = cmp.Or(err, c.misspelt.config)

	wasAdmitted := c.Refresh.Peer != "" // a participant of a running call must be able to reconnect
	if err == nil || (wasAdmitted && errors.Is(err, fields.ErrUnsupported)) {
		return config, warnings, nil
	}
	return nil, warnings, err
}

// CheckSecrets refuses a backend's token that shows its bearer the key of a bucket or a stream.
// It reads the JSON itself, because a configuration that cannot be decoded still joins an existing room.
func (c Claims) CheckSecrets() error {
	var config struct{ Egress any }
	if c.Refresh.Peer != "" || json.Unmarshal(c.RoomConfig, &config) != nil {
		return nil
	}

	path := secretIn(config.Egress, "egress")
	if path == "" {
		return nil
	}
	return fmt.Errorf("roomConfig: %+.200q is a secret that every bearer of the token can read: replace that key, and pass the egress to CreateRoom, or use the server's bucket", path)
}

// secretIn returns the path of the first secret, or "".
func secretIn(v any, path string) (found string) {
	switch value := v.(type) {
	case []any:
		for _, item := range value {
			found = cmp.Or(found, secretIn(item, path))
		}
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(value)) {
			text, _ := value[name].(string)
			list, _ := value[name].([]any)
			isSecret := slices.Contains(secretFields, strings.ToLower(strings.ReplaceAll(name, "_", "")))

			switch {
			case isSecret && len(text)+len(list) > 0:
				return path + "." + name
			case name != "metadata": // its names are the application's
				found = cmp.Or(found, secretIn(value[name], path+"."+name))
			}
		}
	}
	return found
}
