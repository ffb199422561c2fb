package subscription

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/sounds"
	"github.com/fjord-media/fjord/sfu/internal/forward"
	"github.com/fjord-media/fjord/sfu/rtp"
)

const audioFrame = 20 * time.Millisecond

// meeting runs a room's ranking and a pool of five audio slots on simulated time.
type meeting struct {
	*client
	speakers    *forward.Speakers
	woken       atomic.Bool
	microphones []*microphone
	marked      []*forward.Track
	frame       int
	packets     rtp.Pool
}

// microphone repeats its levels. With opus, it sends those packets without levels.
type microphone struct {
	track, origin *forward.Track // they differ if it is on another node
	levels        []uint8
	opus          [][]byte
	at            int
	relay         func()
}

func inMeeting(t *testing.T, name string, run func(*testing.T, *meeting)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			m := &meeting{client: newClient(t, Choice{Pool: &PoolSize{Audio: 5}})}
			start := time.Now().Add(-time.Duration(m.now))
			m.speakers = forward.NewSpeakers(func() int64 { return int64(time.Since(start)) }, func() { m.woken.Store(true) }, func(err error) { t.Error(err) })
			defer m.speakers.Close()
			m.speakers.Serve(5)
			m.Apply(Entered{Catalog: m})
			m.negotiate()
			run(t, m)
		})
	})
}

func (m *meeting) Ranking() *forward.Ranking { return m.speakers.Ranking() }

func (m *meeting) add(levels ...uint8) *microphone {
	id := fmt.Sprint(len(m.microphones))
	track := m.track(id, id, "opus")
	mic := &microphone{track: track, origin: track, levels: levels, relay: func() {}}
	m.microphones = append(m.microphones, mic)
	m.changed()
	return mic
}

// moveAway puts a microphone on a node at some distance.
func (m *meeting) moveAway(mic *microphone, delay time.Duration) {
	export := forward.NewExport(1, mic.origin, nil)
	remote, config := m.node.NewImport(forward.Describe(mic.origin), func(forward.Request) {})
	mic.track = m.node.NewTrack(mic.origin.Owner(), config, true, func(int) {})
	remote.Attach(mic.track)
	m.catalog[refOf(mic.track)] = mic.track
	m.changed()
	after := m.config().After
	mic.relay = func() {
		if facts, due := export.Facts(m.now); due {
			after(delay, func() { remote.TakeFacts(facts, 0, m.now) })
		}
		if demand := remote.Demand(m.now, forward.Request{}); demand != nil {
			after(delay, func() { export.Grant(*demand) })
		}
	}
}

func (m *meeting) changed() {
	var tracks []*forward.Track
	for _, mic := range m.microphones {
		tracks = append(tracks, mic.track)
	}
	m.speakers.SetTracks(tracks, m.marked)
	m.Apply(CatalogChanged{})
}

func (m *meeting) send(mic *microphone) {
	var payload []byte
	if mic.opus != nil {
		payload = mic.opus[mic.at%len(mic.opus)]
	}
	p, err := m.packets.New(rtp.Header{Timestamp: uint32(960 * m.frame)}, payload)
	if err != nil {
		m.t.Fatal(err)
	}
	defer p.Release()
	if p.Extended, p.Arrival = uint64(1<<16+m.frame), m.now; mic.opus != nil {
		mic.origin.Write(0, []*rtp.Packet{p})
	} else {
		forward.NoteLevel(mic.origin, mic.levels[mic.at%len(mic.levels)], p)
	}
	mic.at++
}

// play returns after how many frames a microphone had a slot, and in how many later ones it had none.
func (m *meeting) play(frames int, watched *microphone) (wait, cut int) {
	for i := range frames {
		m.frame++
		for _, mic := range m.microphones {
			mic.relay()
			m.send(mic)
		}
		time.Sleep(audioFrame)
		synctest.Wait()
		if m.pass(audioFrame); m.woken.Swap(false) {
			m.Apply(CatalogChanged{})
		}
		switch {
		case m.Has(watched.track):
		case wait == i:
			wait++
		default:
			cut++
		}
	}
	return wait, cut
}

func (m *meeting) hears(mic *microphone, frames int, within time.Duration) {
	m.t.Helper()
	if wait, cut := m.play(frames, mic); time.Duration(wait)*audioFrame > within || cut > 0 {
		m.t.Errorf("a slot after %d frames, then none in %d of %d", wait, cut, frames)
	}
}

func TestSpeechIsHeardBesideTwentyNoises(t *testing.T) {
	near, soft := sounds.Speech(t, "en", sounds.Talk, 26), sounds.Speech(t, "en-us+f3", sounds.Talk, 38)
	opus := near.Opus(t)
	for _, kind := range sounds.Noises() {
		noise := sounds.Noise(kind, 1).Levels()
		for name, c := range map[string]struct {
			levels []uint8
			opus   [][]byte
			delay  time.Duration
		}{
			"near":                    {levels: near.Levels()},
			"soft":                    {levels: soft.Levels()},
			"without levels":          {opus: opus},
			"distant, without levels": {opus: opus, delay: 250 * time.Millisecond},
		} {
			inMeeting(t, kind+"/"+name, func(_ *testing.T, m *meeting) {
				for i := range 20 {
					m.add(noise...).at = 17 * i
				}
				speaker := m.add(127)
				if c.opus != nil {
					speaker.opus = [][]byte{{0xf8, 0xff, 0xfe}}
				}
				if c.delay > 0 {
					m.moveAway(speaker, c.delay)
				}
				m.play(200, speaker)
				speaker.levels, speaker.opus, speaker.at = c.levels, c.opus, 0
				m.hears(speaker, len(c.levels)+len(c.opus), c.delay+400*time.Millisecond) // the slot begins at the onset
			})
		}
	}
}

func TestPresenterIsNotCut(t *testing.T) {
	talk := sounds.Speech(t, "en", sounds.Talk, 26).Levels()
	for name, levels := range map[string][]uint8{
		"one clap":      append(slices.Repeat([]uint8{14}, 5), slices.Repeat([]uint8{127}, 1000)...),
		"applause":      sounds.Noise("applause", 2).Levels(),
		"music":         sounds.Noise("music", 2).Levels(),
		"louder voices": sounds.Speech(t, "de", sounds.Talk, 15).Levels(),
	} {
		inMeeting(t, name, func(_ *testing.T, m *meeting) {
			for range 20 {
				m.add(127)
			}
			presenter := m.add(talk...)
			m.play(100, presenter)
			for _, mic := range m.microphones[:20] {
				mic.levels, mic.at = levels, 0
			}
			m.hears(presenter, len(talk), 0)
		})
	}
}

func TestMutedTrackYields(t *testing.T) {
	for _, level := range []uint8{58, 80} {
		inMeeting(t, fmt.Sprint(level), func(_ *testing.T, m *meeting) {
			for range 6 {
				forward.SetMuted(m.add(127).track, forward.MutedByPeer)
			}
			m.hears(m.add(level), 50, 0)
		})
	}
}

func TestAlwaysHeard(t *testing.T) {
	talk := sounds.Speech(t, "en", sounds.Talk, 20).Levels()
	for name, mark := range map[string]func(*meeting, *forward.Track){
		"client":  func(m *meeting, t *forward.Track) { m.show(t) },
		"backend": func(m *meeting, t *forward.Track) { m.marked = []*forward.Track{t}; m.changed() },
	} {
		inMeeting(t, name, func(t *testing.T, m *meeting) {
			for range 5 {
				m.add(talk...)
			}
			interpreter := m.add(50)
			m.play(100, interpreter)
			mark(m, interpreter.track)
			m.hears(interpreter, 200, 0)
			m.forbidden = []string{interpreter.track.ID()}
			if m.Apply(RulesChanged{}); m.Has(interpreter.track) {
				t.Error("the mark overrides the rules")
			}
		})
	}
	inMeeting(t, "more marks than slots", func(_ *testing.T, m *meeting) {
		for range 6 {
			m.marked = append(m.marked, m.add(127).track)
		}
		m.hears(m.add(talk...), 200, 200*time.Millisecond)
	})
}
