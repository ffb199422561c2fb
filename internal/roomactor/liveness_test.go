package roomactor

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/room"
)

// packetMedia is a media plane whose peers receive packets until a given time.
type packetMedia struct {
	*fakeMedia
	until atomic.Pointer[time.Time]
}

type lastPacketRoom struct {
	MediaRoom
	media *packetMedia
}

type packetPeer struct {
	MediaPeer
	media *packetMedia
}

func (m *packetMedia) NewRoom(o MediaRoomOptions) (MediaRoom, error) {
	r, err := m.fakeMedia.NewRoom(o)
	return lastPacketRoom{r, m}, err
}

func (r lastPacketRoom) AddPeer(o MediaPeerOptions) (MediaPeer, error) {
	p, err := r.MediaRoom.AddPeer(o)
	return packetPeer{p, r.media}, err
}

func (p packetPeer) LastPacket() time.Time {
	if until := *p.media.until.Load(); until.Before(time.Now()) {
		return until
	}
	return time.Now()
}

// activity says for how long after its join a client sends each kind of data.
type activity struct {
	client                   room.Client
	packets, pongs, messages time.Duration
	// afterLeave runs once on the peer's actor, between the notice to the room and the close of the socket.
	afterLeave func(*visit)
}

// visit is a joined client with an activity.
type visit struct {
	phone
	activity
	people  *people
	peer    string
	session room.PeerSession
	reports chan room.PeerReport
	left    atomic.Bool
}

func (v *visit) Client() room.Client { return v.client }

func (v *visit) Interruption() room.Disconnect {
	if v.afterLeave != nil && len(v.reports) > 0 && !v.left.Swap(true) {
		v.afterLeave(v)
	}
	return ""
}

func startVisit(t *testing.T, a activity) *visit {
	t.Helper()
	v := &visit{activity: a, people: &people{node: start(t), t: t}, reports: make(chan room.PeerReport, 10)}
	p, media := v.people, &packetMedia{fakeMedia: newFakeMedia()}
	media.until.Store(&time.Time{})
	if a.packets > 0 {
		media.until.Store(new(time.Now().Add(a.packets)))
	}
	p.Local.media = media
	p.reports = func(r room.PeerReport) { v.reports <- r }
	p.room = p.create(t, room.Config{})
	config := room.PeerConfig{Type: room.PeerWebRTC}
	if a.client.Agent {
		config = room.PeerConfig{Type: room.PeerAgent, SampleRate: 16000}
	}
	peer, err := p.AddPeer(t.Context(), p.room, config)
	must(t, err)
	v.peer = peer.ID
	v.session, err = p.Join(t.Context(), p.room, peer.ID, v)
	must(t, err)
	time.AfterFunc(a.pongs, func() { v.away.Store(true) })
	for at := a.messages; at > 0; at -= time.Second {
		time.AfterFunc(at, func() { say(v.session, "echo") })
	}
	return v
}

func (v *visit) expectReport(t *testing.T, reason room.Disconnect, lasted time.Duration) {
	t.Helper()
	c := (<-v.reports).Connection
	if got := c.LeftAt.Sub(c.JoinedAt); *c.Reason != reason || (got-lasted).Abs() > 2*time.Second {
		t.Errorf("%s after %v, want %s after %v", *c.Reason, got, reason, lasted)
	}
}

func TestLeftAtIsTheLastReception(t *testing.T) {
	const active, silent = 40 * time.Second, 8 * time.Second
	for name, a := range map[string]activity{
		"media":                       {packets: active},
		"no media":                    {pongs: active},
		"media end first":             {packets: active / 2, pongs: active},
		"an agent that listens":       {client: room.Client{Agent: true}, pongs: active},
		"an agent that does not read": {client: room.Client{Agent: true}, messages: active},
		// In a spanning room its sink is a Prober that always reports true.
		"WHIP": {client: room.Client{OneOffer: struct{ room.OneOffer }{}}, packets: active, pongs: time.Hour},
	} {
		for reason, want := range map[room.Disconnect]time.Duration{room.ConnectionLost: active, room.NodeLost: active, room.Removed: active, room.Left: active + silent} {
			t.Run(name+"/"+string(reason), func(t *testing.T) {
				onSimulatedTime(t, func(t *testing.T) {
					v := startVisit(t, a)
					time.Sleep(active)
					if since := v.people.Connections()[0].SilentSince; !since.IsZero() {
						t.Errorf("an active client is silent since %v", since)
					}
					if n := v.asked.Load(); n > 0 && max(a.packets, a.messages) == active {
						t.Errorf("%d probes of a client that sends by itself", n)
					}
					time.Sleep(silent)
					if reason == room.Removed {
						must(t, v.people.DeletePeer(t.Context(), v.people.room, v.peer))
					}
					v.session.Gone(reason)
					v.expectReport(t, reason, want)

					time.Sleep(time.Millisecond)
					probes := v.asked.Load()
					time.Sleep(time.Minute)
					if v.asked.Load() != probes {
						t.Error("probes continue after the session")
					}
				})
			})
		}
	}
}

func TestSilentPeerIsDisconnected(t *testing.T) {
	const active = 40 * time.Second
	for name, a := range map[string]activity{"media": {packets: active}, "no media": {pongs: active}} {
		t.Run(name, func(t *testing.T) {
			onSimulatedTime(t, func(t *testing.T) {
				v := startVisit(t, a)
				silentAt := time.Now().Add(active)
				v.expectReport(t, room.ConnectionLost, active)
				if after := time.Since(silentAt); after < lostAfter-probeAfter || after > 15*time.Second {
					t.Errorf("reported after %v", after)
				}
				time.Sleep(time.Minute)
				if got := v.closings(); !slices.Equal(got, []closing{{closeRestart, reasonSilent}}) {
					t.Errorf("closed with %v", got)
				}
			})
		})
	}
}

func TestResumeGraceExtendsTheSilenceLimit(t *testing.T) {
	onSimulatedTime(t, func(t *testing.T) {
		const active, grace = 40 * time.Second, 20 * time.Second
		v := startVisit(t, activity{client: room.Client{ResumeGrace: grace}, packets: active})
		silentAt := time.Now().Add(active)
		v.expectReport(t, room.ConnectionLost, active)
		if after := time.Since(silentAt); after < grace || after > grace+3*time.Second {
			t.Errorf("reported after %v", after)
		}
	})
}

// A spanning room removes its local peer as soon as that has left.
func TestRemovalAfterADisconnectKeepsTheCloseCode(t *testing.T) {
	onSimulatedTime(t, func(t *testing.T) {
		removed := make(chan error, 1)
		v := startVisit(t, activity{pongs: 40 * time.Second, afterLeave: func(v *visit) {
			removed <- v.people.DeletePeer(t.Context(), v.people.room, v.peer)
		}})
		must(t, <-removed)
		time.Sleep(time.Second)
		if got := v.closings(); !slices.Equal(got, []closing{{closeRestart, reasonSilent}}) {
			t.Errorf("closed with %v", got)
		}
	})
}

func TestQuietPeerStays(t *testing.T) {
	const brief, long = 5 * time.Second, time.Minute
	for name, c := range map[string]struct {
		activity
		nodeLost bool
	}{
		"only media":                {activity: activity{packets: long, pongs: brief}},
		"only pongs":                {activity: activity{packets: brief, pongs: long}},
		"only messages":             {activity: activity{packets: brief, messages: long}},
		"a client that never reads": {},
		"a busy agent":              {activity: activity{client: room.Client{Agent: true}, pongs: brief}},
		"a lost signaling node":     {activity: activity{pongs: brief}, nodeLost: true},
	} {
		t.Run(name, func(t *testing.T) {
			onSimulatedTime(t, func(t *testing.T) {
				v := startVisit(t, c.activity)
				time.Sleep(brief)
				if c.nodeLost {
					StopProbing(v.session)
				}
				time.Sleep(long)
				if len(v.reports)+len(v.closings()) > 0 {
					t.Errorf("%d reports, closed with %v", len(v.reports), v.closings())
				}
			})
		})
	}
}
