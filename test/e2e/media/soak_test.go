//go:build e2e

package media

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
)

const (
	meetingPeriod = 25 * time.Second
	comeEvery     = 2 * time.Second
	guestStay     = 7 * time.Second
	shareEvery    = 5 * time.Second  // somebody begins or ends to share a screen
	moveEvery     = 10 * time.Second // somebody changes networks
	lost          = 0.05             // of all datagrams, each way
	// longestSilence is how long those who stay may not hear each other.
	longestSilence = time.Second
)

// meeting is a room in which much happens.
type meeting struct {
	*node
	t    *testing.T
	room string
	stay []*peer
	said []*sfupeer.Source // their sound
	wait sync.WaitGroup

	guests, heard atomic.Int64 // of the guests, those who heard somebody
}

// TestMeeting: in a room whose clients lose 5 % of what they send and get, over TURN
// over UDP and TCP, people come and go every two seconds, share their screens and
// change networks. Nobody who stays loses the sound of another who does for more than
// a second.
func TestMeeting(t *testing.T) {
	m := &meeting{node: start(t), t: t}
	m.room = m.MustPostRoom(t, "").ID
	for i := range 4 {
		// A browser goes on with the path that it has while ICE begins anew, and
		// hoards allocations. Pion does the one only if ICE does not begin anew.
		m.stay = append(m.stay, m.enter(m.mustAddPeer(t, m.room), lossy(t), sfupeer.Options{TCP: i%2 == 1, KeepPath: true, Hoard: true}))
		if t.Failed() {
			return
		}
		m.said = append(m.said, audio(voice(i)))
		publish(t, m.stay[i], m.said[i])
	}
	for i := range m.stay {
		for of := range m.stay {
			if of != i {
				flows(t, m.stay[i], voice(of), 20)
			}
		}
	}
	end := time.Now().Add(meetingPeriod)
	m.every(comeEvery, end, m.guest)
	m.every(shareEvery, end, m.share())
	m.mover(end)
	for time.Now().Before(end) && !t.Failed() {
		time.Sleep(comeEvery)
		m.judge()
	}
	m.wait.Wait()
	t.Logf("the longest silence was %v, in %d rounds of negotiation; %d of %d guests heard those who stay",
		m.judge().Round(time.Millisecond), m.stay[0].Count("offerData"), m.heard.Load(), m.guests.Load())
	if m.heard.Load() < m.guests.Load()/2 {
		t.Error("most guests heard nobody")
	}
}

func voice(of int) string { return fmt.Sprintf("stay%d:a", of) }

func lossy(t testing.TB) *sfupeer.Network {
	t.Helper()
	n, err := sfupeer.NewNetwork(lost)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// enter connects a peer over TURN through a network.
func (m *meeting) enter(a account, n *sfupeer.Network, o sfupeer.Options) *peer {
	o.Relay = true
	p, err := m.connect(a, n.Through(o))
	if err != nil {
		m.t.Errorf("enter: %v", err)
		return nil
	}
	m.t.Cleanup(p.Leave)
	return p
}

// every does something again and again until the end.
func (m *meeting) every(pause time.Duration, end time.Time, do func(i int)) {
	m.wait.Go(func() {
		for i := 0; time.Now().Before(end) && !m.t.Failed(); i++ {
			do(i)
			time.Sleep(pause)
		}
	})
}

// guest comes, with sound and mostly with a picture, and goes after a while.
func (m *meeting) guest(i int) {
	m.guests.Add(1)
	m.wait.Go(func() {
		a, err := m.addPeer(m.room)
		if err != nil {
			m.t.Errorf("guest %d: %v", i, err)
			return
		}
		p := m.enter(a, lossy(m.t), sfupeer.Options{TCP: i%2 == 1})
		if p == nil {
			return
		}
		defer p.Leave()
		list := []*sfupeer.Source{crowdAudio("guest:a"), narrow("guest:v")}
		for _, s := range list[:1+min(i%3, 1)] {
			if err := p.Publish(s); err != nil {
				m.t.Errorf("guest %d: %v", i, err)
			}
		}
		time.Sleep(guestStay)
		if p.Received(voice(0)).Packets > 0 {
			m.heard.Add(1)
		}
	})
}

// share has those who stay begin and end to share their screens, in turn.
func (m *meeting) share() func(i int) {
	var screen *sfupeer.Source
	return func(i int) {
		p := m.stay[i/2%len(m.stay)]
		var err error
		if i%2 == 0 {
			screen = narrow(fmt.Sprintf("screen%d:v", i))
			err = p.Publish(screen)
		} else {
			err = p.Unpublish(screen)
		}
		if err != nil {
			m.t.Errorf("share a screen: %v", err)
		}
	}
}

// mover is somebody whose network goes away again and again. The client comes back
// over another one, with its token, before the server knows.
func (m *meeting) mover(end time.Time) {
	a := m.mustAddPeer(m.t, m.room)
	var old *peer
	var network *sfupeer.Network
	m.every(moveEvery, end, func(i int) {
		if network != nil {
			network.Vanish()
		}
		network = lossy(m.t)
		p := m.enter(a, network, sfupeer.Options{TCP: i%2 == 0})
		if p == nil {
			return
		}
		if old != nil {
			old.Leave()
		}
		old = p
		if err := p.Publish(audio("mover:a")); err != nil {
			m.t.Errorf("after a change of networks: %v", err)
		}
	})
}

// judge looks for silence among those who stay, and returns the longest.
func (m *meeting) judge() (longest time.Duration) {
	m.t.Helper()
	for i, p := range m.stay {
		for of := range m.stay {
			if of == i {
				continue
			}
			got := p.Received(voice(of))
			silence := max(got.Longest, time.Since(got.Last))
			longest = max(longest, silence)
			if silence > testkit.Slack*longestSilence {
				m.t.Errorf("%d did not hear %d for %v (limit %v); they are %v and %v; %d packets found no path", i, of,
					silence.Round(time.Millisecond), longestSilence, p.State(), m.stay[of].State(), m.said[of].Refused())
			}
		}
	}
	for i, p := range m.stay {
		for _, err := range p.Refused() {
			m.t.Errorf("%d got no allocation: %v", i, err)
		}
	}
	return longest
}
