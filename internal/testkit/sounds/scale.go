package sounds

import (
	"encoding/binary"
	"math"
)

// ScaleNotes is the number of pitches in a Scale.
const ScaleNotes = 14

// maxStep leaves out the last notes before the current one, which concealment may repeat.
const maxStep = ScaleNotes - 3

func scalePitch(note int) float64 { return float64(400 + 200*(note%ScaleNotes)) }

// Scale has another pitch in each 20 ms and no pause, so a listener can identify each packet.
// It can be repeated after each ScaleNotes packets.
func Scale(packets int) Clip {
	s := make(Clip, packets*frame)
	for i := range s {
		s[i] = float32(0.25 * math.Sin(2*math.Pi*scalePitch(i/frame)*float64(i)/Rate))
	}
	return s
}

// Numbered puts a number into the last four bytes of an Opus packet that has one frame, as padding (RFC 6716 §3.2.5).
func Numbered(packet []byte, number int) []byte {
	const anyCount, onePaddedFrame, padding = 3, 0x41, 4
	return binary.BigEndian.AppendUint32(append([]byte{packet[0] | anyCount, onePaddedFrame, padding}, packet[1:]...), uint32(number))
}

// Note is a packet of a Scale that a listener has heard.
type Note struct {
	// Packet counts from the start of the Scale. It is wrong after a gap of more than ten packets.
	Packet int
	// Sample is where the listener's audio has it first.
	Sample int
}

// Notes finds the packets of a Scale in decoded audio. A packet that was concealed or skipped has no Note.
func Notes(pcm []int16, rate int) []Note { return findNotes(pcm, rate, maxStep) }

// AllNotes is Notes for audio with longer gaps. It includes what concealment repeats, so only the
// remainder of Note.Packet by ScaleNotes is right.
func AllNotes(pcm []int16, rate int) []Note { return findNotes(pcm, rate, ScaleNotes) }

func findNotes(pcm []int16, rate, longestStep int) (notes []Note) {
	window, packet, candidate := rate/100, -1, -1
	for at := 0; at+window <= len(pcm); at += window / 4 {
		previous := candidate
		candidate = noteOf(pcm[at:at+window], rate)
		step := (candidate - packet%ScaleNotes + ScaleNotes) % ScaleNotes
		if candidate < 0 || candidate != previous || step == 0 || step > longestStep {
			continue
		}
		packet += step
		notes = append(notes, Note{packet, at})
	}
	return notes
}

// Missing is the share of the packets between the first Note and the last that have none.
func Missing(notes []Note) float64 {
	if len(notes) == 0 {
		return 1
	}
	return 1 - float64(len(notes))/float64(notes[len(notes)-1].Packet-notes[0].Packet+1)
}

// noteOf returns the note that has most of the energy, or -1.
func noteOf(pcm []int16, rate int) int {
	var energy float64
	for _, v := range pcm {
		energy += float64(v) * float64(v)
	}
	for note := 0; note < ScaleNotes && energy > 100*100*float64(len(pcm)); note++ {
		var a, b float64 // Goertzel's algorithm
		factor := 2 * math.Cos(2*math.Pi*scalePitch(note)/float64(rate))
		for _, v := range pcm {
			a, b = float64(v)+factor*a-b, a
		}
		if 2*(a*a+b*b-factor*a*b)/float64(len(pcm)) > 0.6*energy {
			return note
		}
	}
	return -1
}
