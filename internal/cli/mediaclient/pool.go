package mediaclient

import (
	"bytes"
	"encoding/json"
	"errors"
	"maps"
	"slices"
)

// Pool is the size of a fixed pool of m-lines (docs/develop/protocol.md). With one, Options.Take and
// Client.Received go by the mid of a slot, not by the id of a track.
type Pool struct {
	Audio int `json:"audio"`
	Video int `json:"video"`
	// Light has the client keep neither events nor the roster, so that one process can run a thousand.
	Light bool `json:"-"`
}

// TrackRef names a track of another endpoint.
type TrackRef struct {
	EndpointID string `json:"endpointId"`
	TrackID    string `json:"trackId"`
}

// Shown is a video that the client wants in its pool.
type Shown struct {
	TrackRef
	Variant string `json:"variant,omitempty"` // "l", "m" or "h"
}

// Show replaces the videos that the client wants.
func (c *Client) Show(tracks ...Shown) error {
	return c.say("showTracks", map[string]any{"tracks": tracks})
}

// Show is that of Client, and also holds for later joins. It follows the first.
func (s *Session) Show(tracks ...Shown) error {
	s.mu.Lock()
	client := s.client
	s.shown = tracks
	s.mu.Unlock()
	return client.Show(tracks...)
}

// SlotOf is the mid of the slot that carries a track, or empty.
func (c *Client) SlotOf(track string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	for mid, ref := range c.slots {
		if ref.TrackID == track {
			return mid
		}
	}
	return ""
}

// Filled is the number of slots that carry a track.
func (c *Client) Filled() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.slots)
}

// Endpoints are the ids of the other endpoints, sorted.
func (c *Client) Endpoints() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(maps.Keys(c.endpoints))
}

func (c *Client) light() bool { return c.options.Pool != nil && c.options.Pool.Light }

var rosterPrefix = []byte(`{"type":"roster"`)

func (c *Client) skips(event []byte) bool {
	return c.light() && bytes.HasPrefix(event, rosterPrefix)
}

type rosterEntry struct {
	ID     string              `json:"id"`
	Tracks map[string]struct{} `json:"tracks"`
}

func (c *Client) poolConnected(data []byte) error {
	var f struct {
		ID     string          `json:"id"`
		Pool   *Pool           `json:"pool"`
		Others json.RawMessage `json:"otherEndpoints"`
	}
	if err := json.Unmarshal(data, &f); err != nil {
		return err
	}
	if f.Pool == nil {
		return errors.New("the server has no pools")
	}
	var others []rosterEntry
	if !c.light() {
		if err := json.Unmarshal(f.Others, &others); err != nil {
			return err
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.id = f.ID
	c.updateRoster(others)
	return nil
}

func (c *Client) roster(data []byte) error {
	var f struct {
		Endpoints []rosterEntry `json:"endpoints"`
		Removed   []string      `json:"removed"`
		Present   []string      `json:"present"`
	}
	if err := json.Unmarshal(data, &f); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.endpoints, func(id string, _ bool) bool {
		return slices.Contains(f.Removed, id) || f.Present != nil && !slices.Contains(f.Present, id)
	})
	maps.DeleteFunc(c.tracks, func(_, owner string) bool { return !c.endpoints[owner] })
	c.updateRoster(f.Endpoints)
	return nil
}

// updateRoster replaces entries. c.mu is held.
func (c *Client) updateRoster(entries []rosterEntry) {
	for _, e := range entries {
		if e.ID == c.id {
			continue
		}
		c.endpoints[e.ID] = true
		maps.DeleteFunc(c.tracks, func(_, owner string) bool { return owner == e.ID })
		for id := range e.Tracks {
			c.tracks[id] = e.ID
		}
	}
}

func (c *Client) poolSlots(data []byte) error {
	var changes map[string]*TrackRef
	if err := json.Unmarshal(data, &changes); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for mid, ref := range changes {
		if delete(c.slots, mid); ref != nil {
			c.slots[mid] = *ref
		}
	}
	return nil
}
