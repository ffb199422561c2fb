package marks

import (
	"bytes"
	"testing"
	"time"
)

// A mix decodes the silence before a beep, and a fault may leave it only one of the beep's packets.
func TestEachPacketOfABeepIsHeardAlone(t *testing.T) {
	silence := packOpus(bytes.Repeat([]byte{0xff, 0xfe}, packetFrames), 0)
	for beep, packets := range beeps() {
		for i, packet := range packets {
			e, err := newEar()
			if err != nil {
				t.Fatal(err)
			}
			if _, err := e.opus.DecodeInt16(silence, e.buffer); err != nil {
				t.Fatal(err)
			}
			if err := e.addOpus(packet); err != nil {
				t.Fatal(err)
			}

			began := time.Unix(1, 0)
			if found := Hear(e.pcm, began); len(found) != 1 || !found[0].Matches(Beep(hertz(beep), began)) {
				t.Errorf("packet %d of beep %d: %v", i, beep, found)
			}
		}
	}
}
