//go:build e2e

package browser

// A participant's file has the Opus packets as they were sent. Comparing those needs no clock, so the
// result does not depend on when a busy browser has encoded or played them.

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/sounds"
)

const (
	audioPacketTime = 20 * time.Millisecond
	// maxHole bounds a hole that the listening browser has too, such as packets that the publisher's network has lost.
	maxHole = 180 * time.Millisecond
)

// unrepeatedNoise is a clip whose odd length shifts the frames in each repetition, so that no two packets are equal.
func unrepeatedNoise() sounds.Clip {
	random, clip := rand.New(rand.NewPCG(1, 1)), make(sounds.Clip, 3*sounds.Rate+1)
	for i := range clip {
		clip[i] = float32(random.IntN(81)-40) / 100
	}
	return clip
}

// audioPackets needs a page with audiopackets.js.
func (p *page) audioPackets(direction string) (packets [][]byte) {
	p.call("audioPackets", map[string]any{"direction": direction}, &packets)
	return packets
}

// packetSum is the SHA-256 of a packet, in hex.
type packetSum string

// silenceSize is the most bytes of a packet without audio, such as those that fill a file's gaps.
const silenceSize = 8

// sumsOf leaves out silence, whose packets are all equal.
func sumsOf(packets [][]byte) (sums []packetSum) {
	for _, p := range packets {
		if len(p) > silenceSize {
			sums = append(sums, packetSum(fmt.Sprintf("%x", sha256.Sum256(p))))
		}
	}
	return sums
}

// recordedPackets is sumsOf for the audio of a file.
func recordedPackets(t *testing.T, file string) (sums []packetSum) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "ffmpeg", "-v", "error", "-i", file, "-map", "0:a", "-c", "copy", "-f", "framehash", "-").Output()
	if err != nil {
		t.Fatalf("ffmpeg %s: %v", file, err)
	}
	for line := range strings.Lines(string(out)) {
		var ignored, size int
		var sum packetSum
		_, err := fmt.Sscan(strings.ReplaceAll(line, ",", " "), &ignored, &ignored, &ignored, &ignored, &size, &sum)
		if err == nil && size > silenceSize { // other lines are comments
			sums = append(sums, sum)
		}
	}
	return sums
}

// missingAudio is what a recording lacks between its first packet and its last.
type missingAudio struct {
	sent     time.Duration // in all
	received time.Duration // the part that the listener has received
	longest  time.Duration // of one hole
	holes    []string
}

func (m missingAudio) String() string {
	return fmt.Sprintf("%v, of which the browser has received %v %q", m.sent, m.received, m.holes)
}

// compareAudio fails if the recording repeats or reorders audio, or if the listener has received too little for a comparison.
func compareAudio(sent, received, recorded []packetSum) (m missingAudio, err error) {
	numbers, heard := map[packetSum]int{}, map[packetSum]bool{}
	for n, sum := range sent {
		numbers[sum] = n
	}
	for _, sum := range received {
		heard[sum] = true
	}
	previous, shared := -1, 0
	for i, sum := range recorded {
		n, known := numbers[sum]
		if !known {
			return m, fmt.Errorf("packet %d of the recording was not sent", i)
		}
		if n <= previous {
			return m, fmt.Errorf("the recording has packet %d after %d", n, previous)
		}
		if i > 0 && n > previous+1 {
			hole := time.Duration(n-previous-1) * audioPacketTime
			m.sent, m.longest, m.holes = m.sent+hole, max(m.longest, hole), append(m.holes, fmt.Sprintf("%v after %d packets", hole, i))
			for _, lost := range sent[previous+1 : n] {
				if heard[lost] {
					m.received += audioPacketTime
				}
			}
		}
		if previous = n; heard[sum] {
			shared++
		}
	}
	if 2*shared <= len(recorded) {
		return m, errors.New("the browser has received at most half of the recorded packets")
	}
	return m, nil
}

func TestCompareAudio(t *testing.T) {
	sums := func(letters string) (s []packetSum) {
		for _, letter := range letters {
			s = append(s, packetSum(letter))
		}
		return s
	}
	for _, c := range []struct{ received, recorded, want string }{
		{"abcdefgh", "bcdefg", "0s 0s 0s"},
		{"abcdefgh", "abdeh", "60ms 60ms 40ms"},
		{"abdefh", "abdeh", "60ms 20ms 40ms"},
		{"abcdefgh", "abccd", "error"},
		{"abcdefgh", "abxd", "error"},
		{"ab", "abcd", "error"},
		{"abcdefgh", "", "error"},
	} {
		got := "error"
		if m, err := compareAudio(sums("abcdefgh"), sums(c.received), sums(c.recorded)); err == nil {
			got = fmt.Sprint(m.sent, m.received, m.longest)
		}
		if got != c.want {
			t.Errorf("received %s, recorded %s: got %s, want %s", c.received, c.recorded, got, c.want)
		}
	}
}
