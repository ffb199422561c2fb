package sip

import (
	"math"
	"strings"

	"github.com/fjord-media/fjord/internal/component"
)

// Durations in frames of 20 ms.
const (
	toneFrames  = 6
	eventFrames = toneFrames + 2 // the last packet of an event is sent three times (RFC 4733 §2.5.1.4)
	digitFrames = toneFrames + 5 // with the silence after it
	pauseFrames = 50             // of a comma
)

// keypad plays queued DTMF digits one after the other.
type keypad struct {
	digits string
	key    key // the first of them
}

// key is one frame of a digit.
type key struct {
	digit     byte
	frame     int
	timestamp uint32 // of frame 0
}

func (k *keypad) queue(digits string) error {
	if len(k.digits)+len(digits) > component.MaxDTMF {
		return component.ErrDTMFQueue
	}
	k.digits += digits
	return nil
}

// next returns the key for the frame with a timestamp, or false if that has the room's audio.
func (k *keypad) next(timestamp uint32) (key, bool) {
	if k.digits == "" {
		return key{}, false
	}
	if k.key.frame == 0 {
		k.key.digit, k.key.timestamp = k.digits[0], timestamp
	}
	current, frames := k.key, digitFrames
	switch current.digit {
	case ',':
		frames = pauseFrames
	case 'W':
		frames = pauseFrames / 2
	}
	if k.key.frame++; k.key.frame == frames {
		k.digits, k.key = k.digits[1:], key{}
	}
	return current, frames == digitFrames
}

// event is the payload of RFC 4733 §2.3, at -10 dBm0.
func (k key) event() []byte {
	flags, duration := byte(10), min(k.frame+1, toneFrames)*frameSize
	if k.frame+1 >= toneFrames {
		flags |= 0x80
	}
	return []byte{byte(strings.IndexByte(Digits, k.digit)), flags, byte(duration >> 8), byte(duration)}
}

// tones writes the digit as audio (ITU-T Q.23), for a far end without telephone-event.
func (k key) tones(pcm []int16) {
	if k.frame >= toneFrames {
		return
	}
	place := strings.IndexByte("123A456B789C*0#D", k.digit)
	low, high := [...]float64{697, 770, 852, 941}[place/4], [...]float64{1209, 1336, 1477, 1633}[place%4]
	for i := range pcm {
		x := 2 * math.Pi * float64(k.frame*frameSize+i) / phoneRate
		pcm[i] = int16(7000 * (math.Sin(low*x) + math.Sin(high*x)))
	}
}
