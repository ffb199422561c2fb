package httpapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/admit"
)

// roomFields are the checks of POST /room in the original's order.
var roomFields = []struct {
	name  string
	parse func(cfg *room.Config, v any) error
}{
	{"roomId", parseRoomID},
	{"maxPeers", parseMaxPeers},
	{"videoCodec", parseVideoCodec},
	{"webhookUrl", parseWebhookURL},
	{"peerlessPurgeTimeout", timeout("peerlessPurgeTimeout", func(c *room.Config) **int { return &c.PeerlessPurgeTimeout })},
	{"peerDisconnectedTimeout", timeout("peerDisconnectedTimeout", func(c *room.Config) **int { return &c.PeerDisconnectedTimeout })},
	{"persistent", parsePersistent},
	{"region", parseRegion},
}

// roomConfig checks the body of POST /room; serverID leaves its roomId unread.
// The error's text is the answer's.
func roomConfig(p params, serverID bool) (room.Config, error) {
	var cfg room.Config
	for _, f := range roomFields {
		if serverID && f.name == "roomId" {
			continue
		}
		v, ok := p.get(f.name)
		if !ok || v == nil {
			continue
		}
		if err := f.parse(&cfg, v); err != nil {
			return room.Config{}, roomFieldError{err, f.name}
		}
	}

	settings, err := readSettings(p)
	if err != nil {
		return room.Config{}, err
	}
	cfg.Meeting = admit.SetupOf(settings)
	return cfg, nil
}

// roomFieldError is an error of roomConfig.
type roomFieldError struct {
	error
	field string
}

func (e roomFieldError) Unwrap() error { return e.error }

// roomFieldAdvice is for those of Fishjam's texts that can show a value of the kind that they ask for.
func roomFieldAdvice(p params, err error) string {
	wrong, _ := errors.AsType[roomFieldError](err)
	value, _ := p.get(wrong.field)
	switch field := wrong.field; field {
	case "roomId":
		if _, isString := value.(string); !isString {
			return "'roomId' must be a string; put a number in quotes"
		}
	case "maxPeers":
		return "'maxPeers' must be an integer without quotes in a JSON body, 0 or more; leave it out for no limit"
	case "peerlessPurgeTimeout", "peerDisconnectedTimeout":
		return "'" + field + "' must be whole seconds without quotes in a JSON body, 1 or more; leave it out for no timeout"
	case "videoCodec":
		return "'videoCodec' must be h264 or vp8 in lower case; leave it out to allow all codecs"
	case "webhookUrl":
		return "'webhookUrl' must begin with http:// or https://"
	}
	return ""
}

func parseRoomID(cfg *room.Config, v any) error {
	id, ok := v.(string)
	if !ok || !room.ID(id).Valid() {
		return errors.New(`Cannot add room with id "` + inspect(v) + // the original's text
			`" - roomId may contain only alphanumeric characters, hyphens and underscores`)
	}
	cfg.RoomID = room.ID(id)
	return nil
}

func parseMaxPeers(cfg *room.Config, v any) error {
	n, ok := integer(v)
	if cfg.MaxPeers = &n; !ok || cfg.Validate() != nil {
		return errors.New("Expected maxPeers to be a number, got: " + inspect(v)) // the original's text
	}
	return nil
}

func parseVideoCodec(cfg *room.Config, v any) error {
	codec, ok := v.(string)
	if cfg.VideoCodec = &codec; !ok || cfg.Validate() != nil {
		return errors.New("Expected videoCodec to be 'h264' or 'vp8', got: " + inspect(v)) // the original's text
	}
	return nil
}

func parseWebhookURL(cfg *room.Config, v any) error {
	url, ok := v.(string)
	if cfg.WebhookURL = &url; !ok || cfg.Validate() != nil {
		return errors.New("Expected webhookUrl to be valid URL, got: " + inspect(v)) // the original's text
	}
	return nil
}

func parsePersistent(cfg *room.Config, v any) error {
	var ok bool
	cfg.Persistent, ok = room.ReadBoolean(v)
	if !ok {
		return errors.New("Expected persistent to be true or false, got: " + inspect(v)) // in the style of Fishjam's texts
	}
	return nil
}

func parseRegion(cfg *room.Config, v any) (err error) {
	cfg.Region, err = room.ReadRegion(v)
	return explainInput(err)
}

func timeout(name string, field func(*room.Config) **int) func(*room.Config, any) error {
	return func(cfg *room.Config, v any) error {
		n, ok := integer(v)
		if *field(cfg) = &n; !ok || cfg.Validate() != nil {
			return fmt.Errorf("Expected %s to be a positive integer, got: %s", name, inspect(v)) // the original's text
		}
		return nil
	}
}

// integer takes JSON numbers written as integers only: 2.0 is none.
func integer(v any) (int, bool) {
	number, ok := v.(json.Number)
	if !ok {
		return 0, false
	}
	n, err := strconv.Atoi(string(number))
	return n, err == nil
}
