//go:build e2e

package release

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/cli/mediaclient"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// links are what a backend has given to the users of one room.
type links struct {
	room, invitation   string
	encoder, streamKey string // a peer's id and its key
	member             string // the join token of a user who may enter
	// A removed user has a join token and a peer token, and a removed encoder a stream key.
	removedTokens []string
	removedKey    string
}

// recording is a finished one.
type recording struct {
	room  string
	files map[string]string // the contents by the path in the API
}

// issue creates a room with its links, and removes a user and an encoder from it.
func (s *site) issue(m *machine, room string) links {
	s.t.Helper()
	l, path := links{room: room}, "/room/"+room
	s.request(m, http.MethodPost, "/room", `{"roomId":"`+room+`"}`, nil)
	var created struct {
		URL, StreamKey, Token string
		Peer                  struct{ ID string }
	}
	s.request(m, http.MethodPost, path+"/invitation", "{}", &created)
	_, l.invitation, _ = strings.Cut(created.URL, "#")
	addEncoder := func() (peer, key string) {
		s.request(m, http.MethodPost, path+"/peer", `{"type":"webrtc"}`, &created)
		s.request(m, http.MethodPost, path+"/peer/"+created.Peer.ID+"/stream_key", "{}", &created)
		return created.Peer.ID, created.StreamKey
	}
	l.encoder, l.streamKey = addEncoder()
	removed, key := addEncoder()
	l.removedKey = key
	s.request(m, http.MethodDelete, path+"/peer/"+removed, "", nil)

	l.member = testkit.JoinToken(joinKey, room, "ana", nil)
	token := testkit.JoinToken(joinKey, room, "ben", nil)
	ben, err := s.enter(m, token)
	s.must(err, "the user joins before the removal")
	defer ben.Leave()
	s.request(m, http.MethodPost, path+"/peer", `{"type":"webrtc","identity":"ben"}`, &created)
	l.removedTokens = []string{token, created.Token}
	s.request(m, http.MethodDelete, path+"/peer/"+created.Peer.ID, "", nil)
	return l
}

var joinKey = rand.Text() + rand.Text()

func (s *site) must(err error, what string) {
	s.t.Helper()
	if err != nil {
		s.t.Fatalf("%s: %v", what, err)
	}
}

func (s *site) enter(m *machine, token string) (*sfupeer.Socket, error) {
	return sfupeer.Enter(serverURL, token, m.client, nil)
}

// follow joins by an invitation, as the call page does.
func (s *site) follow(m *machine, invitation string) (*sfupeer.Socket, error) {
	status, text, err := m.api.As("none").Do(http.MethodPost, "/call/join", `{"invitation":"`+invitation+`"}`)
	if err != nil {
		return nil, err
	}
	var joined struct{ Data struct{ Token string } }
	if status != http.StatusCreated || json.Unmarshal([]byte(text), &joined) != nil {
		return nil, fmt.Errorf("POST /call/join: %d %s", status, text)
	}
	return s.enter(m, joined.Data.Token)
}

// publish sends audio with WHIP until stop is called.
func (s *site) publish(m *machine, room, key string) (stop func(), err error) {
	api, err := mediaclient.NewAPI(sfupeer.OnLoopback(m.client))
	if err != nil {
		return nil, err
	}
	pc, err := api.NewPeerConnection(webrtc.Configuration{})
	if err != nil {
		return nil, err
	}
	audio := &sfupeer.Source{ID: rand.Text(), Kind: "audio", Codec: "opus", NoLevel: true}
	tasks := run.NewGroup(s.t.Context(), "encoder", nil)
	end := func() {
		audio.Stop()
		_ = pc.Close()
		tasks.Stop()
	}
	if err := audio.Attach(pc, tasks); err != nil {
		end()
		return nil, err
	}
	whip := sfupeer.WHIP{Token: key, HTTP: m.api.Client()}
	session, err := whip.Connect(serverURL+"/whip/"+room, pc)
	if err != nil {
		end()
		return nil, err
	}
	return func() {
		defer end()
		if _, _, err := whip.Do(http.MethodDelete, session.URL, "", ""); err != nil {
			s.t.Errorf("the encoder stops: %v", err)
		}
	}, nil
}

// listen has the encoder publish at one machine, and a guest receive its audio at another. Then it calls meanwhile.
func (s *site) listen(l links, encoderAt, guestAt *machine, meanwhile func(hears func(packets int))) {
	s.t.Helper()
	stop, err := s.publish(encoderAt, l.room, l.streamKey)
	s.must(err, "the stream key of "+l.room+" at "+encoderAt.address())
	defer stop()
	guest, err := s.follow(guestAt, l.invitation)
	s.must(err, "the invitation to "+l.room+" at "+guestAt.address())
	defer guest.Leave()
	received := func() (packets int) {
		for track, owner := range guest.Tracks() {
			if owner == l.encoder {
				packets += guest.Received(track).Packets
			}
		}
		return packets
	}
	hears := func(packets int) {
		s.t.Helper()
		ctx, cancel := context.WithTimeout(s.t.Context(), wait.Timeout)
		defer cancel()
		packets += received()
		s.must(guest.Await(ctx, func() bool { return received() >= packets }), "the guest at "+guestAt.address()+" hears the encoder at "+encoderAt.address())
	}
	hears(4)
	if meanwhile != nil {
		meanwhile(hears)
	}
}

// works uses the links at every server. Nothing is retried: the manual has called the step complete.
func (s *site) works(l links) {
	s.t.Helper()
	var refusals sync.WaitGroup // a spanning node can take 2 s to confirm that a peer is gone
	defer refusals.Wait()
	for _, m := range s.serving {
		for _, token := range l.removedTokens {
			refusals.Go(func() {
				socket, err := s.enter(m, token)
				if err == nil {
					socket.Leave()
				}
				s.refused(err, "a token of the removed user at "+m.address(), `"peer not found"`)
			})
		}
		refusals.Go(func() { s.refusedKey(m, l.room, l.removedKey, ": 404 ") })
	}
	for i, m := range s.serving {
		s.listen(l, m, s.serving[(i+1)%len(s.serving)], nil)
	}
	// Otherwise a server that refuses all join tokens would pass.
	member, err := s.enter(s.serving[0], l.member)
	s.must(err, "the join token of a user who was not removed")
	member.Leave()
}

func (s *site) refused(err error, what, cause string) {
	s.t.Helper()
	if err == nil || !strings.Contains(err.Error(), cause) {
		s.t.Errorf("%s: %v, want %s", what, err, cause)
	}
}

func (s *site) refusedKey(m *machine, room, key, status string) {
	s.t.Helper()
	stop, err := s.publish(m, room, key)
	if err == nil {
		stop()
	}
	s.refused(err, "an ended stream key at "+m.address(), status)
}

// record records the encoder of a room, and downloads the files.
func (s *site) record(m *machine, l links) recording {
	s.t.Helper()
	s.listen(l, m, m, func(hears func(int)) {
		var component struct{ ID string }
		s.request(m, http.MethodPost, "/room/"+l.room+"/component", `{"type":"recording","options":{"format":"webm"}}`, &component)
		testkit.Within(s.t, 5*time.Second, "the recording has audio", func() bool {
			hears(30)
			out, _ := m.try("find /var/lib/fjord /mnt -name '*.webm' -size +4k")
			return out != ""
		})
		s.request(m, http.MethodDelete, "/room/"+l.room+"/component/"+component.ID, "", nil)
	})
	r := recording{room: l.room}
	testkit.Within(s.t, 5*time.Second, "the recording has finished", func() bool {
		r.files = s.download(m, l.room)
		return r.files != nil
	})
	if len(r.files) != 2 {
		s.t.Fatalf("the recording has %d files, want one of media and a report", len(r.files))
	}
	return r
}

// download returns the files of a room's oldest recording, or nil if no finished one is listed.
func (s *site) download(m *machine, room string) map[string]string {
	s.t.Helper()
	var list struct {
		Recordings []struct {
			State string
			Files []struct{ Path string }
		}
	}
	s.request(m, http.MethodGet, "/local-recording?roomId="+room, "", &list)
	if len(list.Recordings) == 0 || list.Recordings[len(list.Recordings)-1].State != "finished" {
		return nil
	}
	files := map[string]string{}
	for _, f := range list.Recordings[len(list.Recordings)-1].Files {
		status, content, err := m.api.As(s.Token).Do(http.MethodGet, f.Path, "")
		if err != nil || status != http.StatusOK {
			s.t.Fatalf("GET %s at %s: %d %v", f.Path, m.address(), status, err)
		}
		files[f.Path] = content
	}
	return files
}

// downloads checks that every server lists the recording under the same paths, with the same bytes.
func (s *site) downloads(r recording) {
	s.t.Helper()
	for _, m := range s.serving {
		got := s.download(m, r.room)
		for path, content := range r.files {
			if got[path] != content {
				s.t.Fatalf("%s at %s differs: %d bytes of %d, among %d files", path, m.address(), len(got[path]), len(content), len(got))
			}
		}
	}
}
