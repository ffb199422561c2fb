package signal

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
)

// custom is the type of events that wrap another one.
const custom = "custom"

type envelope struct {
	Type string          `json:"type"`
	Data json.RawMessage `json:"data"`
}

type decoder func(data json.RawMessage) (Event, error)

// decoders is the table of plain events.
func decoders(name string) decoder {
	switch name {
	case "connect":
		return decodeConnect
	case "disconnect":
		return constant(Disconnect{})
	case "updateEndpointMetadata", "updatePeerMetadata": // the latter: iOS
		return decodeEndpointMetadata
	case "updateTrackMetadata":
		return decodeTrackMetadata
	case "disableTrackEncoding":
		return toggle(true)
	case "enableTrackEncoding":
		return toggle(false)
	}
	return extensionDecoders(name)
}

// customDecoders is the table of wrapped events.
func customDecoders(name string) decoder {
	switch name {
	case "renegotiateTracks":
		return constant(RenegotiateTracks{})
	case "sdpOffer":
		return decodeOffer
	case "candidate":
		return constant(Candidate{})
	case "setTargetTrackVariant":
		return decodeTarget
	case "trackVariantBitrates":
		return decodeBitrates
	case "prioritizeTrack", "unprioritizeTrack", "preferedVideoSizes":
		return constant(Ignored{Type: name})
	}
	return nil
}

// Decode reads a client's media event. Errors: ErrTooLarge, ErrMalformed,
// ErrUnknown (with the type's name). Metadata are values as encoding/json decodes
// them, nil if there are none, or a *MetadataError if they are not taken.
func Decode(text []byte) (Event, error) {
	e, err := DecodeRaw(text)
	return withValues(e), err
}

// DecodeRaw is Decode, but metadata that are taken are json.RawMessage: decoded they
// take up to a hundred times the memory, and numbers lose digits.
func DecodeRaw(text []byte) (Event, error) {
	if len(text) > MaxSize {
		return nil, fmt.Errorf("%w: %d bytes", ErrTooLarge, len(text))
	}
	e, err := unwrap(bytes.TrimPrefix(text, []byte("\ufeff")))
	if err != nil {
		return nil, err
	}
	table := decoders
	if e.Type == custom {
		if e, err = unwrap(e.Data); err != nil {
			return nil, err
		}
		table = customDecoders
	}
	decode := table(e.Type)
	if decode == nil {
		return nil, fmt.Errorf("%w: %.64q", ErrUnknown, e.Type)
	}
	event, err := decode(e.Data)
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrMalformed, e.Type, err)
	}
	return event, nil
}

func unwrap(text []byte) (envelope, error) {
	var e envelope
	if err := json.Unmarshal(text, &e); err != nil {
		return e, fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return e, nil
}

func constant(e Event) decoder {
	return func(json.RawMessage) (Event, error) { return e, nil }
}

// fields reads an object; absent data is an empty one.
func fields(data json.RawMessage, into any) error {
	if len(data) == 0 {
		return nil
	}
	return json.Unmarshal(data, into)
}

func decodeConnect(data json.RawMessage) (Event, error) {
	var f struct {
		Metadata   json.RawMessage `json:"metadata"`
		Extensions bool            `json:"fjordExtensions"`
		Adaptive   bool            `json:"fjordAdaptiveUplink"`
		Resume     bool            `json:"fjordResume"`
		Pool       *Pool           `json:"fjordPool"`
		Pages      bool            `json:"fjordRosterPages"`
		Selection  *Selection      `json:"fjordSelection"`
		Rejoin     Rejoin          `json:"fjordRejoin"`
		GCM        bool            `json:"fjordGcm"`
		Messages   *MessageCursor  `json:"fjordMessages"`
		Delays     bool            `json:"fjordDelaysAudio"`
	}
	err := fields(data, &f)
	if !f.Extensions {
		f.Pool, f.Selection = nil, nil
	}
	return Connect{
		Metadata: metadata(f.Metadata), Extensions: f.Extensions, AdaptiveUplink: f.Extensions && f.Adaptive, Resume: f.Extensions && f.Resume,
		Pool: f.Pool.bounded(), RosterPages: f.Pages, Selection: f.Selection, Rejoin: f.Rejoin, GCM: f.GCM, Messages: f.Messages,
		DelaysAudio: f.Extensions && f.Delays,
	}, cmp.Or(err, f.Selection.check())
}

func decodeEndpointMetadata(data json.RawMessage) (Event, error) {
	var f struct {
		Metadata json.RawMessage `json:"metadata"`
	}
	err := fields(data, &f)
	return UpdateEndpointMetadata{Metadata: metadata(f.Metadata)}, err
}

func decodeTrackMetadata(data json.RawMessage) (Event, error) {
	var f struct {
		TrackID  string          `json:"trackId"`
		Metadata json.RawMessage `json:"trackMetadata"`
	}
	err := fields(data, &f)
	return UpdateTrackMetadata{TrackID: f.TrackID, Metadata: metadata(f.Metadata)}, err
}

func toggle(disabled bool) decoder {
	return func(data json.RawMessage) (Event, error) {
		var f struct {
			TrackID  string `json:"trackId"`
			Encoding string `json:"encoding"`
		}
		err := fields(data, &f)
		return ToggleTrackEncoding{TrackID: f.TrackID, Encoding: f.Encoding, Disabled: disabled}, err
	}
}

func decodeTarget(data json.RawMessage) (Event, error) {
	var f struct {
		TrackID string  `json:"trackId"`
		Variant string  `json:"variant"`
		Height  float64 `json:"height"`
	}
	err := fields(data, &f)
	return SetTargetTrackVariant{TrackID: f.TrackID, Variant: f.Variant, Height: int(min(max(f.Height, 0), maxHeight))}, err
}

func decodeBitrates(data json.RawMessage) (Event, error) {
	var f struct {
		TrackID  string   `json:"trackId"`
		Bitrates Bitrates `json:"variantBitrates"`
		Heights  Heights  `json:"variantHeights"`
	}
	err := fields(data, &f)
	return TrackVariantBitrates{TrackID: f.TrackID, Bitrates: f.Bitrates, Heights: f.Heights}, err
}

func decodeOffer(data json.RawMessage) (Event, error) {
	var f struct {
		Offer struct {
			Type string `json:"type"`
			SDP  string `json:"sdp"`
		} `json:"sdpOffer"`
		Metadata  members[json.RawMessage] `json:"trackIdToTrackMetadata"`
		Bitrates  members[Bitrates]        `json:"trackIdToTrackBitrates"`
		MidTracks members[string]          `json:"midToTrackId"`
		Sources   members[string]          `json:"trackIdToSource"`
		Muted     members[bool]            `json:"trackIdToMuted"`
		Number    uint64                   `json:"offerNumber"`
	}
	if err := fields(data, &f); err != nil {
		return nil, err
	}
	if f.Offer.Type != "" && f.Offer.Type != "offer" {
		return nil, fmt.Errorf("description of type %.16q", f.Offer.Type)
	}
	var tracks map[string]any
	if f.Metadata != nil {
		tracks = make(map[string]any, len(f.Metadata))
	}
	for id, m := range f.Metadata {
		tracks[id] = metadata(m)
	}
	maps.DeleteFunc(f.Sources, func(_, s string) bool { return s != SourceMicrophone && s != SourceCamera && s != SourceScreen })
	return SDPOffer{SDP: f.Offer.SDP, Metadata: tracks, Bitrates: f.Bitrates, MidTracks: f.MidTracks, Sources: f.Sources, Muted: f.Muted, Number: f.Number}, nil
}

// maxBitrates is the longest text that is read for those of a track.
const maxBitrates = 1000

// UnmarshalJSON accepts a number (the track's only encoding), an object by
// variant, and treats everything else, which concerns nobody but the
// bandwidth's division, as absent.
func (b *Bitrates) UnmarshalJSON(text []byte) error {
	*b = nil
	if len(text) > maxBitrates {
		return nil
	}
	var value any
	if err := json.Unmarshal(text, &value); err != nil {
		return err
	}
	switch v := value.(type) {
	case float64:
		b.set("h", v)
	case map[string]any:
		for rid, n := range v {
			if bps, ok := n.(float64); ok {
				b.set(rid, bps)
			}
		}
	}
	return nil
}

// set keeps what a bitrate can be.
func (b *Bitrates) set(rid string, bps float64) {
	if (rid != "l" && rid != "m" && rid != "h") || !(bps > 0) || bps > math.MaxInt32 {
		return
	}
	if *b == nil {
		*b = Bitrates{}
	}
	(*b)[rid] = int(bps)
}
