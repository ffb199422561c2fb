//go:build e2e

package endurance

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pion/rtp"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/signalclient"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// members is the number of participants of a meeting. Each publishes.
const members = 5

// scope runs its cleanups when it ends, instead of an hour later.
type scope struct {
	testing.TB
	cleanups []func()
}

func newScope(t testing.TB) *scope {
	s := &scope{TB: t}
	t.Cleanup(s.end)
	return s
}

func (s *scope) Cleanup(f func()) { s.cleanups = append(s.cleanups, f) }

func (s *scope) end() {
	for _, f := range slices.Backward(s.cleanups) {
		f()
	}
	s.cleanups = nil
}

// meeting is a recorded room with two Fishjam clients, a LiveKit client, a phone and an RTMP encoder.
type meeting struct {
	*lab
	history
	room, streamKey string
	nodes           []*spanlab.Node // to which its participants connect
	recording       struct{ ID string }
	speaker         string // the peer id of the Fishjam client with a microphone
	camera          *sfupeer.Source
	sessions        []*sfupeer.Session
	phone           *telephone.Phone
	receivers       []*receiver

	// resuming has the clients that follow a move, and fixed those that must connect again.
	resuming, fixed *scope
}

func (m *meeting) node(i int) *spanlab.Node { return m.nodes[i%len(m.nodes)] }

// open returns when all participants receive each other.
func (l *lab) open(room string, nodes []*spanlab.Node) *meeting {
	m := &meeting{lab: l, room: room, nodes: nodes, resuming: newScope(l.t), fixed: newScope(l.t)}
	m.node(0).Request(http.MethodPost, "/room", fmt.Sprintf(`{"roomId":%q,"region":%q}`, room, m.node(0).Name), nil)
	m.streamKey = issueStreamKey(m.node(1), room)
	microphone := spanlab.Audio("microphone")
	microphone.Level, microphone.Payload = 20, func(frame int) []byte { return l.media.voice[frame%len(l.media.voice)] }
	m.camera = &sfupeer.Source{ID: "camera", Kind: "video", Codec: "H264", Interval: time.Second / frameRate, Packets: 1}
	m.camera.Payload = func(int) []byte { return l.media.keyframe }
	m.speaker = m.joinFishjam(m.node(0), microphone)
	m.joinFishjam(m.node(1), m.camera)
	m.node(2).Request(http.MethodPost, "/room/"+room+"/component", `{"type":"recording","options":{"format":"mp4"}}`, &m.recording)
	m.connectFixed()
	return m
}

func issueStreamKey(n *spanlab.Node, room string) string {
	var made struct{ StreamKey string }
	n.Request(http.MethodPost, "/room/"+room+"/peer/"+n.AddPeer(room).Peer.ID+"/stream_key", "", &made)
	return made.StreamKey
}

func (m *meeting) addReceiver(in *scope, name string, tracks int) *receiver {
	r := m.newReceiver(name+" in "+m.room, tracks)
	m.receivers = append(m.receivers, r)
	in.Cleanup(func() { m.receivers = slices.DeleteFunc(m.receivers, func(o *receiver) bool { return o == r }) })
	return r
}

func (m *meeting) joinFishjam(n *spanlab.Node, source *sfupeer.Source) (peer string) {
	account := n.AddPeer(m.room)
	// It receives the other Fishjam client, the LiveKit client, the phone, and the encoder's audio and video.
	options := m.optionsFor(m.addReceiver(m.resuming, "the client with the "+source.ID, 5))
	session := sfupeer.NewSession(m.Addresses(n), account.Token, options, source)
	m.resuming.Cleanup(session.Close)
	m.sessions = append(m.sessions, session)
	m.connections, m.tracks = m.connections+1, m.tracks+1
	return account.Peer.ID
}

func (l *lab) optionsFor(r *receiver) sfupeer.Options {
	o := l.ClientOptions()
	o.Codecs, o.Take = []string{"H264"}, r.read
	return o
}

// connectFixed connects the participants that cannot follow a move.
func (m *meeting) connectFixed() {
	m.publishRTMP(m.fixed, m.node(1), m.streamKey)
	m.connections, m.tracks = m.connections+1, m.tracks+2
	m.joinLiveKit(m.fixed, m.node(2), signalclient.Participant{Name: "speaker", Publishes: true}, m.speaker)
	m.connectPhone(m.node(2))
	m.awaitMedia()
}

// joinLiveKit subscribes to the microphone of another participant.
func (m *meeting) joinLiveKit(in *scope, n *spanlab.Node, p signalclient.Participant, other string) {
	options := m.ClientOptions()
	server := signalclient.Server{Address: n.Address, HTTP: options.HTTP, Key: "key", Secret: liveKitSecret}
	options.Setting(&server.Settings)
	p.Room, p.Observer.Audio = m.room, m.addReceiver(in, "LiveKit's "+p.Name, 1).take
	ctx, cancel := context.WithTimeout(m.t.Context(), wait.Timeout)
	defer cancel()
	client, err := server.Join(ctx, p)
	check(m.t, err)
	in.Cleanup(client.Leave)
	var track string
	check(m.t, client.Await(ctx, func(v *signalclient.View) bool {
		track = v.Microphone(other).GetSid()
		return track != ""
	}))
	check(m.t, client.Subscribe(track, true))
	m.connections++
	if p.Publishes {
		m.tracks++
	}
}

// connectPhone dials in to the standing room. The other rooms dial out, because a rule for each
// would stay in the state file for 30 days after its deletion.
func (m *meeting) connectPhone(n *spanlab.Node) {
	m.phone = telephone.NewPhoneAt(m.fixed, m.Clients.Addresses[0], m.Clients.Inside)
	r := m.addReceiver(m.fixed, "the phone", 1)
	m.phone.Watch(func(p rtp.Packet) { r.take(&p) })
	m.phone.Play(300)
	m.connections, m.tracks = m.connections+1, m.tracks+1
	if m.room != standingRoom {
		n.Request(http.MethodPost, "/telephony/call", fmt.Sprintf(`{"trunkId":%q,"phoneNumber":"7","roomId":%q,"ringingSeconds":60}`, m.outbound.ID, m.room), nil)
		invite := m.provider.Answer(m.phone)
		m.fixed.Cleanup(func() { m.provider.Send(invite, "BYE", "") })
		return
	}
	conn, err := m.Clients.Dial(m.t.Context(), "udp", n.Host.Addr()+":5060")
	check(m.t, err)
	caller := telephone.NewCallerOn(m.fixed, conn, "sip:7@"+m.Clients.Addr(), "100")
	if status := caller.Call(m.phone); status != http.StatusOK {
		m.t.Fatalf("the call to %s gets %d", m.room, status)
	}
	m.fixed.Cleanup(func() { caller.Send("BYE", "") })
}

// awaitMedia waits until each receiver has new packets of all its tracks, and the phone hears both tones.
func (m *meeting) awaitMedia() {
	since := time.Now()
	m.phone.Forget()
	for _, r := range m.receivers {
		eventually(m.t, "media", func() error { return r.flowing(since) })
	}
	eventually(m.t, "the phone in "+m.room, func() error {
		if voice, encoder := m.phone.Tone(voiceHertz), m.phone.Tone(encoderHertz); min(voice, encoder) < 0.2 {
			return fmt.Errorf("the client has %.2f of its audio, and the encoder %.2f", voice, encoder)
		}
		return nil
	})
	for _, s := range m.sessions {
		if h := s.History(); h.Joins != 1 || h.Ended != "" {
			m.t.Fatalf("a client in %s has lost its session: %+v", m.room, h)
		}
	}
}

// judge checks the packets that the receivers have got so far.
func (m *meeting) judge() (packets, lost int, silence time.Duration) {
	for _, r := range m.receivers {
		p, l, s := r.judge(m.t)
		packets, lost, silence = packets+p, lost+l, max(silence, s)
	}
	return packets, lost, silence
}

func (m *meeting) awaitConnected(peers int) {
	eventually(m.t, fmt.Sprintf("%s has %d connected peers", m.room, peers), func() error {
		for _, n := range m.nodes {
			_, text, err := n.Do(http.MethodGet, "/room/"+m.room, "")
			if err != nil || strings.Count(text, `"status":"connected"`) != peers {
				return errors.Join(errors.New(text), err)
			}
		}
		return nil
	})
}

// close has the participants leave, deletes the room, and checks its events.
func (m *meeting) close() {
	m.node(1).Request(http.MethodDelete, "/room/"+m.room+"/component/"+m.recording.ID, "", nil)
	m.fixed.end()
	m.resuming.end()
	m.awaitConnected(0)
	m.node(2).Request(http.MethodDelete, "/room/"+m.room, "", nil)
	eventually(m.t, "the events of "+m.room, func() error { return m.backend.compare(m.room, m.history) })
}

// deleteRecording first checks that each member has a file.
func (m *meeting) deleteRecording() {
	var list struct {
		Recordings []struct {
			State, Path string
			Files       []struct {
				Name string
				Size int
			}
		}
	}
	m.node(0).Request(http.MethodGet, "/local-recording?roomId="+m.room, "", &list)
	files := 0
	for _, r := range list.Recordings {
		for _, f := range r.Files {
			if r.State == "finished" && f.Name != "report.json" && f.Size > 0 {
				files++
			}
		}
	}
	if len(list.Recordings) != 1 || files < members {
		m.t.Fatalf("the recordings of %s are %+v", m.room, list)
	}
	m.node(1).Request(http.MethodDelete, list.Recordings[0].Path, "", nil)
}

func (l *lab) publishRTMP(in *scope, n *spanlab.Node, key string) {
	testkit.Start(in, testkit.Command{Path: "ffmpeg", Host: l.Clients, Args: []string{
		"-v", "error", "-nostdin", "-re", "-stream_loop", "-1", "-i", l.media.clip, "-c", "copy", "-f", "flv", "rtmp://" + n.Host.Addr() + ":1935/live/" + key,
	}})
}
