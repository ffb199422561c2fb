package dialect

// Limits of a Caption, in bytes.
const (
	MaxCaptionID   = 255
	MaxCaptionText = 4 << 10
)

// Caption is an agent's transcription of one segment of speech. It crosses between nodes as JSON.
type Caption struct {
	// From is the agent's endpoint. The core sets it.
	From string
	// Speaker is an endpoint, and Track the id of its transcribed track, if the agent names one.
	Speaker string
	Track   string `json:",omitzero"`
	// ID names the segment among those of the speaker, and Text is its whole text so far.
	ID, Text string
	Final    bool `json:",omitzero"`
	// To is as in Packet.
	To []string `json:",omitzero"`
	// InPackets says that the sessions with Join.Packets get the agent's own packets instead.
	InPackets bool `json:",omitzero"`
}

// Captioned follows the update that adds the speaker, unless that is the client itself.
type Captioned struct {
	Caption
	Cache *Cache
}

func (Captioned) update() {}
