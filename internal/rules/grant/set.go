// Package grant has what an identity may do in a room, and what the backend has withdrawn from it.
package grant

import (
	"iter"

	"github.com/fjord-media/fjord/sfu/signal"
)

// Set is a set of grants. Nodes exchange and store its bits and their names, so neither may change.
//
// A peer has Fjord's five permissions, and further grants that only LiveKit's protocol has. Among the
// further grants, a source is absent only if the five cover it and the backend has excluded it. A
// permission that REST gives later therefore includes its sources.
type Set uint32

// Fjord's five permissions, the further grants, and two that describe the peer.
const (
	Audio Set = 1 << iota
	Video
	Screen
	Subscribe
	Messages

	Microphone
	Camera
	ScreenShare
	ScreenAudio
	AnySource // no list restricts the sources
	UnknownSource
	UpdateMetadata
	SubscribeMetrics
	ManageAgentSession
	Recorder
	Agent

	// Known is absent if no LiveKit token has set the further grants, and in stored records of release 0.4.0.
	Known
	Hidden

	// Five are the permissions of REST.
	Five = Microphone - 1
	// Listable are the sources with a name.
	Listable = Microphone | Camera | ScreenShare | ScreenAudio
	// Default are the further grants of a peer that has none recorded.
	Default = Listable | AnySource
	// Further are the grants beside the five.
	Further = (Hidden - 1) &^ Five
	// All can be withdrawn.
	All = (Hidden<<1 - 1) &^ Known
)

var names = [...]string{
	"publishAudio", "publishVideo", "publishScreen", "subscribe", "sendMessages",
	"microphone", "camera", "screenShare", "screenAudio", "anySource", "unknownSource",
	"updateMetadata", "subscribeMetrics", "manageAgentSession", "recorder", "agent", "known", "hidden",
}

// Each yields the grants of the set with their names.
func (s Set) Each() iter.Seq2[Set, string] {
	return func(yield func(Set, string) bool) {
		for i, name := range names {
			if g := Set(1) << i; s.Has(g) && !yield(g, name) {
				return
			}
		}
	}
}

// Has reports whether the set has all of some grants.
func (s Set) Has(all Set) bool { return s&all == all }

// If is the set if the condition holds, and otherwise empty.
func (s Set) If(condition bool) Set {
	if condition {
		return s
	}
	return 0
}

// Effective is what a peer may do.
func Effective(p signal.Permissions, further Set) Set {
	if !further.Has(Known) {
		further = Default
	}
	audio, video, screen := p.PublishAudio, p.PublishVideo, p.PublishScreen
	uncovered := Microphone.If(!audio) | Camera.If(!video) | ScreenShare.If(!screen) | ScreenAudio.If(!screen || !audio) | UnknownSource.If(!audio || !video)
	s := further & Further &^ (uncovered | Known)
	s &^= AnySource.If(!s.Has(Listable))
	s |= UnknownSource.If(s.Has(AnySource))
	return s | Audio.If(audio) | Video.If(video) | Screen.If(screen) | Subscribe.If(p.Subscribe) | Messages.If(p.SendMessages)
}
