package loadtest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/cli/mediaclient"
)

// A large meeting: everybody has an open microphone with DTX and receives on a pool of m-lines.
const (
	meetingSpeakers   = 3
	meetingCameras    = 25
	meetingThumbnails = 4
	meetingAudioSlots = 5

	thumbnailRate   = 15   // frames per second
	thumbnailSize   = 1000 // bytes per frame: 120 kbit/s
	silenceInterval = 400 * time.Millisecond

	// rosterWait is longer than a server takes to tell everybody of a join.
	rosterWait = 2 * time.Second
)

// MeetingOptions configure a Meeting.
type MeetingOptions struct {
	Relay bool // the clients use TURN, as the SDKs do
	// Passive has the participants receive no media, which leaves the machine's CPU to another client.
	Passive bool
}

// Meeting is one room that grows. 3 participants speak, 25 send video, and each watches 4 thumbnails.
type Meeting struct {
	test    *test
	passive bool
	paused  bool
	serial  atomic.Int64
	visited atomic.Bool // a visit is counting the bytes of websockets

	mu      sync.Mutex
	present []*participant
}

// participant is a client of a Meeting.
type participant struct {
	viewer             *viewer
	microphone, camera *mediaclient.Source // camera is nil for most
	speaks             bool
	session            *mediaclient.Session // nil for other servers
	sent, received     atomic.Int64         // bytes of its websocket's connection
	heard              chan time.Duration   // gets the time from the start of its join to its first audio
	leave              func()
}

// NewMeeting makes an empty meeting. End must follow.
func NewMeeting(ctx context.Context, s Server, o MeetingOptions) *Meeting {
	t := &test{server: s, load: Load{Relay: o.Relay}, began: time.Now(), name: time.Now().Format("150405"), tasks: run.NewGroup(ctx, "loadtest", nil)}
	t.empty, _ = s.Usage(ctx)
	return &Meeting{test: t, passive: o.Passive}
}

// Room is the name of the meeting's room.
func (m *Meeting) Room() string { return "loadtest-" + m.test.name + "-meeting" }

// End has everybody leave.
func (m *Meeting) End() {
	for _, p := range m.participants() {
		m.test.leave = append(m.test.leave, p.leave)
	}
	m.test.end()
}

func (m *Meeting) participants() []*participant {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.present)
}

// Grow adds participants until there are so many. Speakers and cameras pause meanwhile, because a
// machine that is busy with media would take minutes to set up the clients.
func (m *Meeting) Grow(ctx context.Context, people int) error {
	m.setPaused(true)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var all sync.WaitGroup
	var next atomic.Int64
	next.Store(int64(len(m.participants())))
	for range defaultJoins {
		all.Go(func() {
			for i := int(next.Add(1)) - 1; i < people && ctx.Err() == nil; i = int(next.Add(1)) - 1 {
				p, err := m.join(ctx, i < meetingSpeakers, i < meetingCameras)
				if err != nil {
					cancel(err)
					return
				}
				p.setPaused(true)
				m.mu.Lock()
				m.present = append(m.present, p)
				m.mu.Unlock()
			}
		})
	}
	all.Wait()
	if err := context.Cause(ctx); err != nil {
		return err
	}
	for i, p := range m.participants() {
		if err := m.watch(p, i); err != nil {
			return err
		}
	}
	m.setPaused(false)
	return nil
}

func (m *Meeting) setPaused(paused bool) {
	m.paused = paused
	for _, p := range m.participants() {
		p.setPaused(paused)
	}
}

func (p *participant) setPaused(paused bool) {
	if p.microphone.Disable(0, paused && p.speaks); p.camera != nil {
		p.camera.Disable(0, paused)
	}
}

// watch has a participant show the thumbnails from an offset on, so that all cameras have viewers.
func (m *Meeting) watch(p *participant, offset int) error {
	if m.passive {
		return nil
	}

	var wanted []*mediaclient.Source
	var cameras []*participant
	for _, o := range m.participants() {
		if o != p && o.speaks {
			wanted = append(wanted, o.microphone)
		}
		if o != p && o.camera != nil {
			cameras = append(cameras, o)
		}
	}

	var shown []mediaclient.Shown
	for i := range min(meetingThumbnails, len(cameras)) {
		o := cameras[(offset+i)%len(cameras)]
		wanted = append(wanted, o.camera)
		if o.session != nil {
			shown = append(shown, mediaclient.Shown{EndpointID: o.session.Client().ID(), TrackID: o.camera.ID})
		}
	}

	m.test.mu.Lock()
	p.viewer.wanted = wanted
	m.test.mu.Unlock()
	if p.session == nil {
		return nil
	}
	return p.session.Show(shown...)
}

func (m *Meeting) join(ctx context.Context, speaks, films bool) (*participant, error) {
	ctx, cancel := context.WithTimeout(ctx, joinLimit)
	defer cancel()
	t, serial := m.test, m.serial.Add(1)
	p := &participant{viewer: t.newViewer(int(serial) - 1), speaks: speaks, heard: make(chan time.Duration, 1)}
	name := fmt.Sprint("participant-", serial)
	// With an odd size, the bytes are a valid Opus packet for a browser.
	p.microphone = &mediaclient.Source{ID: trackID(), Kind: "audio", Codec: "opus", Device: "microphone", Size: soundSize + 1, Level: 25}
	if !speaks {
		p.microphone.Interval, p.microphone.Size, p.microphone.Level = silenceInterval, 17, 127
	}
	person := Person{Room: m.Room(), Name: name, Watches: !m.passive, Sources: []*mediaclient.Source{p.microphone}}
	if films {
		p.camera = &mediaclient.Source{
			ID: trackID(), Kind: "video", Codec: "VP8", Device: "camera", Interval: time.Second / thumbnailRate, Size: thumbnailSize, Packets: 1,
		}
		person.Sources = append(person.Sources, p.camera)
	}
	person.Entered = func(s *mediaclient.Session) { p.session = s }
	person.Quiet = m.visited.Load
	person.Client = mediaclient.Options{
		Relay: t.load.Relay, Extensions: true, KeepPath: true, Take: p.take, HTTP: p.countingClient(), Codecs: []string{"VP8"},
		Pool: &mediaclient.Pool{Audio: meetingAudioSlots, Video: meetingThumbnails, Light: true},
	}
	if err := t.equip(&person.Client, p.viewer); err != nil {
		return nil, err
	}
	var err error
	if p.leave, err = t.server.Join(ctx, person); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return p, nil
}

// trackID is as long as those of the browser client, and compresses as badly.
func trackID() string {
	return fmt.Sprintf("%016x%016x%016x%016x", rand.Uint64(), rand.Uint64(), rand.Uint64(), rand.Uint64())
}

func (p *participant) take(mid string, t *webrtc.TrackRemote) {
	if t.Kind() == webrtc.RTPCodecTypeAudio { // Pion reports a track with its first packet
		select {
		case p.heard <- time.Since(p.viewer.began):
		default:
		}
	}
	p.viewer.take(mid, t)
}

func (p *participant) countingClient() *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := (&net.Dialer{}).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &counted{conn, &p.sent, &p.received}, nil
	}}}
}

// counted is a connection that counts its bytes.
type counted struct {
	net.Conn
	sent, received *atomic.Int64
}

func (c *counted) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.received.Add(int64(n))
	return n, err
}

func (c *counted) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.sent.Add(int64(n))
	return n, err
}

// Join is what one more participant with a microphone and a camera costs. Bytes are those of websockets.
type Join struct {
	Sent         int64   `json:"bytesSent"`
	Received     int64   `json:"bytesReceived"` // with the roster
	FirstAudioMs float64 `json:"firstAudioMs"`  // 0 in a passive meeting
	Others       float64 `json:"bytesOfEachOther"`
}

// Visit has one more participant join. The caller calls leave unless there is an error.
func (m *Meeting) Visit(ctx context.Context) (j Join, leave func(), err error) {
	m.visited.Store(true)
	defer m.visited.Store(false)

	others := m.participants()
	signaled := func() (bytes int64) {
		for _, p := range others {
			bytes += p.sent.Load() + p.received.Load()
		}
		return bytes
	}
	before := signaled()
	p, err := m.join(ctx, false, true)
	if err != nil {
		return j, nil, err
	}
	err = m.watch(p, 0)
	if !m.passive && !m.paused && err == nil { // in a small meeting, all are speakers
		select {
		case d := <-p.heard:
			j.FirstAudioMs = d.Seconds() * 1000
		case <-time.After(joinLimit):
			err = errors.New("a participant who joins gets no audio")
		case <-ctx.Done():
		}
	}
	if err = cmp.Or(err, pause(ctx, rosterWait)); err != nil {
		p.leave()
		return j, nil, err
	}
	j.Sent, j.Received, j.Others = p.sent.Load(), p.received.Load(), float64(signaled()-before)/float64(len(others))
	return j, p.leave, nil
}
