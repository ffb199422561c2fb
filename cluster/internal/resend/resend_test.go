package resend

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/seed"
)

type pair struct {
	source   *Source
	receiver *Receiver
	got      []string
}

func subscribed() *pair {
	p := &pair{source: NewSource()}
	p.receiver = &Receiver{
		Deliver: func(m []byte) { p.got = append(p.got, string(m)) },
		Missed:  func() { p.got = append(p.got, "gap") },
	}
	p.catchUp()
	return p
}

// add returns the arrival of the live message.
func (p *pair) add(text string) func() {
	number, _ := p.source.Add(func() []byte { return []byte(text) })
	return func() { p.receiver.Receive(number, []byte(text)) }
}

// ask returns the arrival of the response.
func (p *pair) ask() func() {
	request := p.receiver.Request("r")
	response := p.source.Serve(request)
	return func() { p.receiver.Apply(request, response) }
}

func (p *pair) catchUp() {
	for p.ask()(); p.receiver.Behind(); {
		p.ask()()
	}
}

// Messages and responses are lost, repeated and reordered.
func TestEachMessageArrivesOnceAndInOrder(t *testing.T) {
	random := seed.Rand(t)
	for range 200 {
		p := subscribed()
		var want []string
		var inFlight []func()
		for i := range 100 {
			want = append(want, fmt.Sprint(i))
			inFlight = append(inFlight, p.add(want[i]))
			if p.receiver.Behind() {
				inFlight = append(inFlight, p.ask())
			}
			inFlight[max(0, len(inFlight)-1-random.IntN(4))]()
		}
		if p.catchUp(); !slices.Equal(p.got, want) {
			t.Fatal(p.got)
		}
	}
}

func TestLossIsReported(t *testing.T) {
	for name, c := range map[string]struct {
		event func(*pair)
		want  string
	}{
		"short break":                 {func(*pair) {}, "[a b c]"},
		"long break":                  {func(p *pair) { time.Sleep(2 * keepFor); p.source.Expire() }, "[a gap c]"},
		"burst":                       {func(p *pair) { p.add(string(make([]byte, maxKept))) }, "[a gap c]"},
		"receiver was taken for dead": {func(p *pair) { p.source.Forget("r") }, "[a gap c]"},
		"source was taken for dead":   {func(p *pair) { p.receiver.Restart() }, "[a c]"},
		"source has restarted":        {func(p *pair) { time.Sleep(time.Second); p.source = NewSource() }, "[a c]"},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := subscribed()
			p.add("a")()
			p.add("b")
			c.event(p)
			p.catchUp()
			if p.add("c")(); fmt.Sprint(p.got) != c.want {
				t.Errorf("%s: %.20q", name, p.got)
			}
		})
	}
}

// The source may have stopped after these messages, so they must arrive without another request.
func TestLiveMessagesThatOvertakeAResponseAreKept(t *testing.T) {
	for name, before := range map[string]func(*pair){
		"new subscription": func(p *pair) { p.receiver.Restart() },
		"reconnect":        func(p *pair) { p.add("lost") },
	} {
		p := subscribed()
		before(p)
		response := p.ask()
		p.add("a")()
		p.add("b")()
		response()
		if got := slices.DeleteFunc(p.got, func(m string) bool { return m == "lost" }); fmt.Sprint(got) != "[a b]" || p.receiver.Behind() {
			t.Errorf("%s: got %q, behind: %v", name, got, p.receiver.Behind())
		}
	}
}

func TestEarlyMessagesBeyondTheLimitAreRequested(t *testing.T) {
	p := subscribed()
	p.receiver.Restart()
	response := p.ask()
	const count = 3 * maxEarly / 1000
	for i := range count {
		p.add(fmt.Sprintf("%1000d", i))()
	}
	response()
	if len(p.got) == 0 || len(p.got) > maxEarly/1000 || !p.receiver.Behind() {
		t.Errorf("%d messages were kept, behind: %v", len(p.got), p.receiver.Behind())
	}
	p.catchUp()
	if len(p.got) != count || !slices.IsSorted(p.got) {
		t.Errorf("%d of %d messages, in order: %v", len(p.got), count, slices.IsSorted(p.got))
	}
}

func TestLateRequestKeepsTheNewSubscription(t *testing.T) {
	p := subscribed()
	late := p.receiver.Request("r")
	p.receiver.Restart()
	p.ask() // the response is lost
	p.add("a")()
	p.receiver.Apply(late, p.source.Serve(late))
	p.catchUp()
	if p.add("b")(); fmt.Sprint(p.got) != "[a b]" {
		t.Error(p.got)
	}
}

func TestContinues(t *testing.T) {
	p := subscribed()
	check := func(what string, want bool) {
		request := p.receiver.Request("r")
		if got := p.source.Serve(request).Continues(request); got != want {
			t.Errorf("%s: %v", what, got)
		}
	}
	p.add("lost")
	check("after a short break", true)
	p.source.Forget("r")
	check("after the source has ended the subscription", false)
	p.receiver.Restart()
	check("a new subscription", false)
	check("its repeated request", false)
}
