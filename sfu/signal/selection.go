package signal

import (
	"encoding/json"
	"fmt"
)

// MaxSelected bounds the endpoints and the tracks that a Selection names.
const MaxSelected = 1024

// Selection is what a client wants to receive. Each one replaces the last, and is never changed. An
// entry for a track overrides that for its endpoint, which overrides the default for its kind.
type Selection struct {
	Audio     bool            `json:"audio"`
	Video     bool            `json:"video"`
	Endpoints map[string]bool `json:"endpoints,omitempty"`
	Tracks    map[string]bool `json:"tracks,omitempty"`
}

func (Selection) event() {}

func decodeSelection(data json.RawMessage) (Event, error) {
	var s Selection
	if err := fields(data, &s); err != nil {
		return s, err
	}
	return s, s.check()
}

// check accepts nil.
func (s *Selection) check() error {
	if s != nil && max(len(s.Endpoints), len(s.Tracks)) > MaxSelected {
		return fmt.Errorf("%w: a selection of more than %d endpoints or tracks", ErrMalformed, MaxSelected)
	}
	return nil
}

// Publication is a track that a client may subscribe to.
type Publication struct {
	TrackID  string `json:"trackId"`
	Kind     string `json:"kind"`
	Metadata any    `json:"metadata"`
	Source   string `json:"source,omitempty"`
	MutedBy  string `json:"mutedBy,omitempty"`
}

// Publications is for clients that have sent a Selection. It replaces the lists of some endpoints.
type Publications struct {
	Endpoints map[string][]Publication `json:"endpoints"`
	Complete  bool                     `json:"complete,omitzero"` // all other endpoints have none
}

func (Publications) name() (string, bool) { return "publications", false }
