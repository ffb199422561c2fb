package span

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/fjord-media/fjord/cluster/internal/frames"
	"github.com/fjord-media/fjord/internal/testkit/seed"
)

// eventLink is both ends of a link.
type eventLink struct {
	*recorder
	t        *testing.T
	receiver *links
}

func newEventLink(t *testing.T, takesExcerpts bool) eventLink {
	l := eventLink{newRecorder(), t, newLinks(nil)}
	l.useFrames("b")
	l.useExcerpts("b", takesExcerpts)
	return l
}

// pass checks that an event arrives, and returns the bytes that have crossed.
func (l eventLink) pass(event []byte) (size int) {
	l.t.Helper()
	l.sendToSignalingNode(toSignalingNode{Socket: 1, Event: event}, "b")
	size, list := l.deliver()
	if last := list[len(list)-1]; !bytes.Equal(last.ToDoor.Event, event) {
		l.t.Fatalf("an event of %d bytes has arrived as another of %d", len(event), len(last.ToDoor.Event))
	}
	return size
}

func (l eventLink) deliver() (size int, all []envelope) {
	l.t.Helper()
	for _, m := range l.posted {
		list, err := l.receiver.read("a", m)
		if err != nil {
			l.t.Fatal(err)
		}
		size, all = size+len(m), append(all, list...)
	}
	l.posted = nil
	return size, all
}

func noise(random *rand.Rand, size int) []byte {
	b := make([]byte, size)
	for i := range b {
		b[i] = byte(random.Uint32())
	}
	return b
}

func TestRepeatedValuesCrossOnce(t *testing.T) {
	random, l := seed.Rand(t), newEventLink(t, true)
	values := [][]byte{noise(random, 100<<10), noise(random, 40<<10), bytes.Repeat([]byte("abc"), 30<<10)}
	values = append(values, slices.Concat(values[0][:80<<10], noise(random, 20<<10)))
	for _, v := range values {
		l.pass(v)
	}

	for i := range 40 {
		event := slices.Concat(noise(random, random.IntN(50)), values[i%len(values)], noise(random, random.IntN(50)))
		if size := l.pass(event); size > 1000 {
			t.Errorf("value %d has taken %d bytes", i%len(values), size)
		}
	}
}

func TestEventsArriveWholeWhateverIsKept(t *testing.T) {
	random, l := seed.Rand(t), newEventLink(t, true)
	var values [][]byte
	for range 2 * keptEvents {
		values = append(values, noise(random, 3*minExcerpt))
	}

	for i := range 150 {
		v := values[random.IntN(len(values))]
		l.pass(slices.Concat(v[random.IntN(minExcerpt):], noise(random, random.IntN(2*maxRest))))
		if i%50 == 0 { // the receiver may have restarted
			l.send(envelope{Hello: true}, "b")
			l.receiver.forget("a")
		}
	}
}

func TestNodeWithoutExcerptsGetsWholeEvents(t *testing.T) {
	l, event := newEventLink(t, false), noise(seed.Rand(t), 2*minExcerpt)
	for range 2 {
		if size := l.pass(event); size < len(event) {
			t.Errorf("%d bytes for an event of %d", size, len(event))
		}
	}
}

func TestIdleLinkKeepsNoEvents(t *testing.T) {
	l, event := newEventLink(t, true), noise(seed.Rand(t), 2*minExcerpt)
	l.pass(event)
	for i := range 2 {
		l.trim(time.Now().Add(time.Duration(i) * 2 * trimPeriod))
	}
	l.deliver()

	if sent, received := l.out["b"].events.slots[0], l.receiver.in["a"].events[0]; sent != nil || received != nil {
		t.Errorf("the sender keeps %d bytes, and the receiver %d", len(sent), len(received))
	}
	l.pass(event)
}

func TestInvalidExcerptRestartsTheStream(t *testing.T) {
	for _, fields := range []string{`"From":9`, `"Keep":-1`, `"From":1,"End":1`, `"From":1,"Start":-1`, `"From":1,"At":1`} {
		line := fmt.Appendf(nil, `{"ToDoor":{},"Excerpt":{%s}}`+"\n", fields)
		if _, err := newLinks(nil).read("a", new(frames.Encoder).Encode(line)); !errors.Is(err, errStream) {
			t.Errorf("%s: %v", fields, err)
		}
	}
}
