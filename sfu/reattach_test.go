package sfu_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/sfu"
)

type serverEvent struct {
	Type string
	Data struct {
		ResumeID string
		Resumed  bool
		Received int
		Message  json.RawMessage
	}
}

// resumer is a client without media, whose websocket loses what is in flight when it is cut.
type resumer struct {
	t    *testing.T
	peer *sfu.Peer
	id   string
	sent []string // since connect
	up   []string // in flight
	got  []serverEvent

	mu   sync.Mutex
	down []serverEvent // in flight
}

func newResumer(t *testing.T, room *sfu.Room, id string) *resumer {
	peer, err := room.AddPeer(sfu.PeerOptions{ID: id})
	if err != nil {
		t.Fatal(err)
	}
	r := &resumer{t: t, peer: peer}
	peer.SetRules(sfu.Rules{Permissions: sfu.Permissions{SendMessages: true}})
	peer.Attach(r.socket)
	r.write(`{"type":"connect","data":{"metadata":{},"fjordExtensions":true,"fjordResume":true}}`)
	r.flush()
	r.id = r.got[0].Data.ResumeID
	return r
}

func (r *resumer) socket(text []byte) {
	var e serverEvent
	if err := json.Unmarshal(text, &e); err != nil {
		r.t.Error(err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.down = append(r.down, e)
}

func (r *resumer) write(event string) {
	_ = r.peer.Receive([]byte(event)) // the test also sends invalid events
	synctest.Wait()
}

func (r *resumer) send(event string) { r.sent, r.up = append(r.sent, event), append(r.up, event) }

func (r *resumer) inFlight() (events []serverEvent) {
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	events, r.down = r.down, nil
	return events
}

func (r *resumer) flushUp() {
	for _, event := range r.up {
		r.write(event)
	}
	r.up = nil
}

func (r *resumer) flush() {
	r.flushUp()
	r.got = append(r.got, r.inFlight()...)
}

func (r *resumer) resume() bool {
	r.peer.Reattach(r.socket)
	r.inFlight()
	r.write(fmt.Sprintf(`{"type":"ping","data":{"resume":%q,"received":%d}}`, r.id, len(r.got)))
	events := r.inFlight()
	r.got, r.up = append(r.got, events[1:]...), slices.Clone(r.sent[events[0].Data.Received:])
	return events[0].Data.Resumed
}

func (r *resumer) messages() (list []string) {
	for _, e := range r.got {
		if e.Type == "message" {
			list = append(list, string(e.Data.Message))
		}
	}
	return list
}

func withResumers(t *testing.T, test func(t *testing.T, a, b *resumer)) {
	engine := sfupeer.NewLab(t).Engine
	synctest.Test(t, func(t *testing.T) {
		room, err := engine.NewRoom(sfu.RoomOptions{ID: "r"})
		if err != nil {
			t.Fatal(err)
		}
		defer room.Close()
		test(t, newResumer(t, room, "a"), newResumer(t, room, "b"))
	})
}

func TestResumeDeliversEachMessageOnce(t *testing.T) {
	for seed := range uint64(20) {
		withResumers(t, func(t *testing.T, a, b *resumer) {
			random, want := rand.New(rand.NewPCG(seed, 0)), map[*resumer][]string{}
			for i := range 100 {
				r, other := a, b
				if random.IntN(2) == 0 {
					r, other = b, a
				}
				switch random.IntN(7) {
				case 0, 1:
					r.send(fmt.Sprintf(`{"type":"sendMessage","data":{"ref":%d,"message":%d}}`, i, i))
					want[other] = append(want[other], fmt.Sprint(i))
				case 2:
					r.send(fmt.Sprintf(`{"type":"ping","data":{"received":%d}}`, len(r.got)))
				case 3:
					r.send(`not JSON`)
				case 4:
					r.flushUp()
				case 5:
					r.flush()
				default:
					if !r.resume() {
						t.Fatalf("seed %d: the server does not resume", seed)
					}
				}
			}
			for _, r := range []*resumer{a, b, a} {
				r.flush()
			}
			for r, messages := range want {
				if !slices.Equal(r.messages(), messages) {
					t.Errorf("seed %d: got %v, want %v", seed, r.messages(), messages)
				}
			}
		})
	}
}

func TestResumeIsRefused(t *testing.T) {
	for name, spoil := range map[string]func(a *resumer){
		"another connection": func(a *resumer) { a.id = "other" },
		"too many events": func(a *resumer) {
			for range 3 {
				a.peer.SetRules(sfu.Rules{Identity: sfu.Identity{Subject: strings.Repeat("x", 600<<10)}})
				a.peer.SetRules(sfu.Rules{})
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withResumers(t, func(t *testing.T, a, b *resumer) {
				if spoil(a); a.resume() {
					t.Fatal("the server resumes")
				}
				a.write(`{"type":"connect","data":{"metadata":{}}}`)
				if events := a.inFlight(); events[0].Type != "connected" || a.peer.Resumable() {
					t.Errorf("after a new connect: %+v", events)
				}
				if b.flush(); slices.ContainsFunc(b.got, func(e serverEvent) bool { return e.Type == "endpointRemoved" }) {
					t.Error("the other peer has seen it leave")
				}
			})
		})
	}
}

// The pong is followed by connected, without another event of the client. Its connect then restarts
// only the count, so the new session resumes.
func TestFailedResumeJoinsAtOnce(t *testing.T) {
	const connect = `{"metadata":{},"fjordExtensions":true,"fjordResume":true}`
	withResumers(t, func(t *testing.T, a, b *resumer) {
		ping := func(id string) []serverEvent {
			a.peer.Reattach(a.socket)
			a.inFlight()
			a.write(fmt.Sprintf(`{"type":"ping","data":{"resume":%q,"received":%d,"connect":%s}}`, id, len(a.got), connect))
			return a.inFlight()
		}
		if events := ping(a.id); !events[0].Data.Resumed || slices.ContainsFunc(events, func(e serverEvent) bool { return e.Type == "connected" }) {
			t.Fatalf("with a valid id: %+v", events)
		}
		events := ping("unknown")
		if len(events) != 2 || events[0].Type != "pong" || events[0].Data.Resumed || events[1].Type != "connected" {
			t.Fatalf("with an unknown id: %+v", events)
		}
		a.id, a.got, a.sent = events[1].Data.ResumeID, events[1:], nil
		a.write(`{"type":"connect","data":` + connect + `}`)
		a.send(`{"type":"sendMessage","data":{"message":1}}`)
		if !a.resume() {
			t.Fatal("the new session does not resume")
		}
		a.flush()
		if b.flush(); !slices.Equal(b.messages(), []string{"1"}) {
			t.Errorf("messages: %v", b.messages())
		}
	})
}
