package component_test

import (
	"testing"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/sfu"
)

// publisherOnly is an endpoint that only publishes.
type publisherOnly chan *sfu.Member

func (publisherOnly) Info() sfu.EndpointInfo { return sfu.EndpointInfo{ID: "ana"} }
func (publisherOnly) Evicted(error)          {}
func (publisherOnly) Ended()                 {}

func (c publisherOnly) Notify(n sfu.Notice) {
	if joined, ok := n.(sfu.Joined); ok {
		c <- joined.Member
	}
}

func TestVoiceFollowsARestartedStream(t *testing.T) {
	joined := make(publisherOnly, 1)
	if err := sfupeer.NewLab(t).Room(sfu.RoomOptions{}).AddEndpoint(joined); err != nil {
		t.Fatal(err)
	}
	feed, err := (<-joined).Feed(sfu.TrackConfig{ID: "a", Kind: sfu.Audio, Codec: "opus", ClockRate: 48000})
	if err != nil {
		t.Fatal(err)
	}
	voice := component.Voice{Feed: feed}
	voice.NoteLevel(127, 1_000_000)
	voice.Restart()
	for i := range uint32(3) {
		voice.NoteLevel(10, i*960)
	}
	if on, _ := feed.Track().Speech(); !on {
		t.Error("three loud packets with earlier timestamps are not speech")
	}
}
