package component

import (
	"encoding/json"
	"time"
)

// Options are the settings of a component, with the keys of the REST API. Each kind decodes them into a struct.
type Options map[string]any

// Room is the id of the component's room. Only Kind.Check may use it, because a running component has Seat.Room.
func (o Options) Room() string {
	id, _ := o[RoomOption].(string)
	return id
}

// Decode returns the defaults with the options that are given and not null. A room has checked their types.
func Decode[T any](o Options, defaults T) T {
	text, _ := json.Marshal(o) // they have come from JSON
	_ = json.Unmarshal(text, &defaults)
	return defaults
}

// Output has the options of every kind that takes a room's tracks. See the constants with their names.
type Output struct {
	Egress        string `json:"egress,omitempty"`
	KeepExisting  bool   `json:"keepExisting,omitempty"`
	Selection     string `json:"egressTracks,omitempty"`
	SubscribeMode string `json:"subscribeMode,omitempty"`
	Restored      bool   `json:"restored,omitempty"`
}

// Encoding has the options of a composed video and its mixed audio. Each zero field has its default.
type Encoding struct {
	Layout           string  `json:"layout,omitempty"`
	Width            int     `json:"width,omitempty"`
	Height           int     `json:"height,omitempty"`
	Framerate        int     `json:"framerate,omitempty"`
	VideoBitrate     int     `json:"videoBitrate,omitempty"` // in kbit/s
	AudioBitrate     int     `json:"audioBitrate,omitempty"` // likewise
	AudioMixing      string  `json:"audioMixing,omitempty"`
	KeyFrameInterval Seconds `json:"keyFrameInterval,omitempty"`
	AudioOnly        bool    `json:"audioOnly,omitempty"`
	VideoOnly        bool    `json:"videoOnly,omitempty"`
}

// Seconds is an option's length of time.
type Seconds float64

// Duration converts it.
func (s Seconds) Duration() time.Duration { return time.Duration(float64(s) * float64(time.Second)) }
