package forward

import "time"

// Listener owns a Link. Any goroutine may call Post and Fail, which must not block.
type Listener interface {
	// Post runs a function on the peer's mailbox, unless the connection has ended by then.
	Post(func())
	// Fail ends the connection after a panic in the packet path.
	Fail(error)
	// Media takes an event, on the mailbox.
	Media(Event)
}

// Event is one of the types below.
type Event interface{ mediaEvent() }

// Reasons of LayerSwitched.
const (
	ReasonLowBandwidth = "low_bandwidth"
	ReasonInactive     = "encoding_inactive"
	ReasonOther        = "other"
)

// LayerSwitched reports which variant of a track the client receives from now on.
type LayerSwitched struct {
	Track       *Track
	RID, Reason string
}

// Speech reports the voice activity of a track that the client receives.
type Speech struct {
	Track *Track
	On    bool
}

// OwnSpeech reports the voice activity of a track that the client publishes.
type OwnSpeech Speech

// Suspended reports that a video is paused for lack of bandwidth, or continues.
type Suspended struct {
	Track *Track
	On    bool
}

// PlayoutDelay reports for how long the client is asked to delay a video; 0: no longer. It is repeated every
// two seconds while the video flows with a delay, and has no end if the video stops. It needs Options.DelaysAudio.
type PlayoutDelay struct {
	Track *Track
	Delay time.Duration
}

// Estimated reports the client's downlink bandwidth in bit/s, every few seconds.
type Estimated struct{ Bitrate int }

// LayersWanted names the highest layer of the client's track that has a subscriber. It needs Options.Adaptive.
type LayersWanted struct {
	Track   *Track
	Highest string
}

// RedundancyWanted reports whether the client's uplink needs RED. It needs Options.Adaptive.
type RedundancyWanted struct{ On bool }

// SourcesChanged reports an SSRC that no offer has named, which outdates a saved Reception.
type SourcesChanged struct{}

func (LayerSwitched) mediaEvent()    {}
func (Speech) mediaEvent()           {}
func (OwnSpeech) mediaEvent()        {}
func (Suspended) mediaEvent()        {}
func (PlayoutDelay) mediaEvent()     {}
func (Estimated) mediaEvent()        {}
func (LayersWanted) mediaEvent()     {}
func (RedundancyWanted) mediaEvent() {}
func (SourcesChanged) mediaEvent()   {}
