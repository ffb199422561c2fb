package roommix

import (
	"github.com/fjord-media/fjord/internal/wire/livekit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu"
)

// side is where a track is heard in a stereo mix.
type side int

const (
	bothSides side = iota
	left
	right
)

// sideOf puts Fjord's agents and those of LiveKit's framework on the left.
func sideOf(owner sfu.Identity) side {
	if owner.Agent || owner.Attributes.Map()[livekit.KindAttribute] == "agent" {
		return left
	}
	return right
}

func sideOfChannel(c lkpb.AudioChannel) side {
	return map[lkpb.AudioChannel]side{lkpb.AudioChannel_AUDIO_CHANNEL_LEFT: left, lkpb.AudioChannel_AUDIO_CHANNEL_RIGHT: right}[c]
}

// pan moves stereo samples to the side.
func (s side) pan(pcm []float32) {
	for i := 0; s != bothSides && i+1 < len(pcm); i += 2 {
		mono := (pcm[i] + pcm[i+1]) / 2
		if s == left {
			pcm[i], pcm[i+1] = mono, 0
		} else {
			pcm[i], pcm[i+1] = 0, mono
		}
	}
}
