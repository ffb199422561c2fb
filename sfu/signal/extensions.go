package signal

import "encoding/json"

// Fjord's extensions of the protocol. The server sends them only to clients that ask for them in
// Connect; docs/develop/protocol.md describes them.

// Sources that a client may name for its tracks.
const (
	SourceMicrophone = "microphone"
	SourceCamera     = "camera"
	SourceScreen     = "screen"
)

// MaxMessage is the size of the largest message between people, in bytes of JSON.
const MaxMessage = 16 << 10

const maxHeight = 1<<16 - 1

// Heights are those of a track's variants in pixels, 0 for one that is not sent. That of a track
// without simulcast is H.
type Heights struct {
	L uint16 `json:"l"`
	M uint16 `json:"m"`
	H uint16 `json:"h"`
}

// Of is the height of a variant.
func (h Heights) Of(rid string) int {
	switch rid {
	case "l":
		return int(h.L)
	case "m":
		return int(h.M)
	}
	return int(h.H)
}

// Ping asks for a Pong: pages cannot send the pings of websockets.
type Ping struct {
	// Received counts the server's events that the client has, from Connected on.
	Received uint64 `json:"received"`
	// Resume is Connected.ResumeID, in the first event of a websocket.
	Resume string `json:"resume"`
	// Fallback joins the room if the session cannot be resumed, a round trip before the client could.
	Fallback *Connect `json:"-"`
}

// AnswerApplied says that the client can receive the tracks of the newest answer. It ends a
// round without an ICE restart.
type AnswerApplied struct{}

// PathRestored asks for key frames in both directions, after an outage. Browsers would wait up to
// three seconds before they ask.
type PathRestored struct{}

// MuteTrack mutes or unmutes a track of the client.
type MuteTrack struct {
	TrackID string `json:"trackId"`
	Muted   bool   `json:"muted"`
}

// PauseTrack stops or resumes the forwarding of a track to this client.
type PauseTrack struct {
	TrackID string `json:"trackId"`
	Paused  bool   `json:"paused"`
}

// SendMessage is a message for other peers. MessageResult answers it.
type SendMessage struct {
	Ref     int             `json:"ref"`
	To      string          `json:"to"` // empty: everybody else
	Message json.RawMessage `json:"message"`
}

func (Ping) event()          {}
func (AnswerApplied) event() {}
func (PathRestored) event()  {}
func (MuteTrack) event()     {}
func (PauseTrack) event()    {}
func (SendMessage) event()   {}

// extensionDecoders is the table of these events.
func extensionDecoders(name string) decoder {
	switch name {
	case "ping":
		return decodePing
	case "answerApplied":
		return constant(AnswerApplied{})
	case "pathRestored":
		return constant(PathRestored{})
	case "negotiationFailed":
		return decodeTagged[NegotiationFailed]
	case "muteTrack":
		return decodeTagged[MuteTrack]
	case "pauseTrack":
		return decodeTagged[PauseTrack]
	case "showTracks":
		return decodeShowTracks
	case "playbackStats":
		return decodePlaybackStats
	case "setSelection":
		return decodeSelection
	case "sendMessage":
		return decodeTagged[SendMessage]
	}
	return nil
}

// decodePing ignores data that it cannot read, because a ping once had none.
func decodePing(data json.RawMessage) (Event, error) {
	var f struct {
		Ping
		Connect json.RawMessage `json:"connect"`
	}
	if fields(data, &f) != nil {
		return Ping{}, nil //nolint:nilerr // see above
	}
	if f.Resume != "" && f.Connect != nil {
		if e, err := decodeConnect(f.Connect); err == nil { // otherwise the client's own connect gets the error
			f.Fallback = new(e.(Connect))
		}
	}
	return f.Ping, nil
}

func decodeTagged[E Event](data json.RawMessage) (Event, error) {
	var e E
	err := fields(data, &e)
	return e, err
}

// Pong answers Ping.
type Pong struct {
	// Received counts the client's events after Connect, if it has announced resume.
	Received uint64 `json:"received,omitzero"`
	Resumed  bool   `json:"resumed,omitzero"`
}

// Permissions says what the client may do.
type Permissions struct {
	PublishAudio  bool `json:"publishAudio"`
	PublishScreen bool `json:"publishScreen"`
	PublishVideo  bool `json:"publishVideo"`
	SendMessages  bool `json:"sendMessages"`
	Subscribe     bool `json:"subscribe"`
}

// TrackMuted says that a track, perhaps the client's own, was muted or unmuted.
type TrackMuted struct {
	EndpointID string `json:"endpointId"`
	TrackID    string `json:"trackId"`
	MutedBy    string `json:"mutedBy,omitempty"` // empty: it is not muted
}

// TrackSuspended reports that the server has paused a video because the client's bandwidth is too
// low, or has resumed it.
type TrackSuspended struct {
	EndpointID string `json:"endpointId"`
	TrackID    string `json:"trackId"`
	Suspended  bool   `json:"suspended"`
}

// PlayoutDelay reports for how long the client is asked to delay a video, so that it can delay the audio of the
// same source too. It is repeated every two seconds while the video flows with a delay.
type PlayoutDelay struct {
	EndpointID   string `json:"endpointId"`
	TrackID      string `json:"trackId"`
	Milliseconds int64  `json:"delayMs"` // 0: the delay has ended
}

// TrackUnsupported reports that the client's offer lacks the codec of a track, or that the track is
// encrypted end to end, so the client does not get it.
type TrackUnsupported struct {
	EndpointID string `json:"endpointId"`
	TrackID    string `json:"trackId"`
	Kind       string `json:"kind"`
	Codec      string `json:"codec"`
	Encrypted  bool   `json:"encrypted,omitempty"`
}

func (TrackUnsupported) name() (string, bool) { return "trackUnsupported", false }

// LayersWanted names the highest simulcast layer of the client's track that has a subscriber.
type LayersWanted struct {
	TrackID string `json:"trackId"`
	Highest string `json:"highest"`
}

// AudioRedundancy reports whether the client's uplink loses enough packets to need RED.
type AudioRedundancy struct {
	Enabled bool `json:"enabled"`
}

// MessageReceived is a message of another peer or of the application's backend.
type MessageReceived struct {
	From     string          `json:"from,omitempty"` // empty: the backend
	Private  bool            `json:"private"`
	Position [2]uint64       `json:"position,omitzero"` // a stream and a number in it
	Order    int64           `json:"order,omitzero"`    // sorts the messages alike for all clients
	Message  json.RawMessage `json:"message"`
}

// Caption is an agent's transcription of one segment of speech. A later one with the same ID and Speaker replaces it.
type Caption struct {
	ID      string `json:"id"`
	Speaker string `json:"speaker"`
	Text    string `json:"text"`
	Final   bool   `json:"final"`
}

func (Caption) name() (string, bool) { return "caption", false }

// MessageCursor says which messages a client has, so that it gets the others when it joins again.
type MessageCursor struct {
	// SinceMs is for how long the client has kept the cursor.
	SinceMs uint32 `json:"sinceMs"`
	// AwayMs is for how long the client has heard nothing of the room. It is nil at its first join.
	AwayMs *uint32 `json:"awayMs,omitempty"`
	// Last has the last MessageReceived.Position of each stream.
	Last [][2]uint64 `json:"last"`
}

// SourcesMuted lists all of the client's sources that the server mutes, with or without a track.
type SourcesMuted struct {
	Sources []string `json:"mutedSources,omitempty"`
}

// MessagesMissed tells a client that returns that it may not get all messages of its absence.
type MessagesMissed struct{}

// MessageResult answers SendMessage.
type MessageResult struct {
	Ref   int    `json:"ref"`
	Error string `json:"error,omitempty"`
	Order int64  `json:"order,omitzero"` // see MessageReceived
}

// Errors in a MessageResult.
const (
	MessageNotPermitted = "not-permitted"
	MessageTooLarge     = "message-too-large"
	MessageTooFast      = "too-many-messages"
	MessageNoReceiver   = "no-such-peer"
)

func (Pong) name() (string, bool)            { return "pong", false }
func (Permissions) name() (string, bool)     { return "permissions", false }
func (SourcesMuted) name() (string, bool)    { return "sourcesMuted", false }
func (TrackMuted) name() (string, bool)      { return "trackMuted", false }
func (TrackSuspended) name() (string, bool)  { return "trackSuspended", false }
func (PlayoutDelay) name() (string, bool)    { return "playoutDelay", false }
func (LayersWanted) name() (string, bool)    { return "layersWanted", false }
func (AudioRedundancy) name() (string, bool) { return "audioRedundancy", false }
func (MessageReceived) name() (string, bool) { return "message", false }
func (MessagesMissed) name() (string, bool)  { return "messagesMissed", false }
func (MessageResult) name() (string, bool)   { return "messageResult", false }
