//go:build e2e

package kubernetes

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/call"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
)

// meeting is a room with two clients that publish audio and video. They use only the addresses
// that the API returns.
type meeting struct {
	*cluster
	room    string
	owner   string // URL of the room's node, from fishjam_address
	members [2]*member
}

type member struct {
	*sfupeer.Socket
	url, token string
	tracks     []string
}

// post retries while a node is unavailable, as a backend would.
func (c *cluster) post(url, body string, data any) {
	c.t.Helper()
	testkit.Within(c.t, 5*time.Second, "POST "+url, func() bool {
		status, text := request(c.client, http.MethodPost, url, apiToken, body)
		switch status {
		case http.StatusCreated:
			c.must(json.Unmarshal([]byte(text), &struct{ Data any }{data}))
		case 0, http.StatusBadGateway, http.StatusServiceUnavailable:
			c.t.Logf("POST %s: %d %s", url, status, text)
		default:
			c.t.Fatalf("POST %s: %d %s", url, status, text)
		}
		return status == http.StatusCreated
	})
}

// meet creates a room through api, and waits until the call works.
func (c *cluster) meet(api string) *meeting {
	c.t.Helper()
	m := c.newMeeting(api)
	m.flows()
	return m
}

func (c *cluster) newMeeting(api string) *meeting {
	c.t.Helper()
	scheme, _, _ := strings.Cut(api, "://")
	var created struct {
		Address string `json:"fishjam_address"`
		Room    struct{ ID string }
	}
	c.post(api+"/room", `{"videoCodec":"h264"}`, &created)
	m := &meeting{cluster: c, room: created.Room.ID, owner: scheme + "://" + created.Address}
	for i := range m.members {
		var added struct {
			Token string
			URL   string `json:"peer_websocket_url"`
		}
		c.post(m.owner+"/room/"+m.room+"/peer", `{"type":"webrtc"}`, &added)
		host, _, _ := strings.Cut(added.URL, "/")
		m.members[i] = &member{url: scheme + "://" + host, token: added.Token}
	}
	return m
}

// connect connects a member that has no open websocket, and reports whether it has one now.
func (m *meeting) connect(i int) bool {
	p := m.members[i]
	if p.Socket != nil {
		select {
		case <-p.Done:
			p.Leave()
		default:
			return true
		}
	}
	options, err := call.Options(m.clients)
	m.must(err)
	options.HTTP, options.Relay = &http.Client{Transport: m.client.Transport}, i == 0 // Fishjam's SDKs use only TURN
	socket, err := sfupeer.Enter(p.url, p.token, options, nil)
	if socket != nil {
		m.t.Cleanup(socket.Leave)
	}
	if p.Socket, p.tracks = nil, nil; err == nil {
		for kind, codec := range map[string]string{"audio": "opus", "video": "H264"} {
			id := fmt.Sprintf("%s-%d-%d", kind, i, time.Now().UnixNano())
			if p.tracks = append(p.tracks, id); err == nil {
				// With the metadata of a former track, it would continue under that one's id.
				err = socket.Publish(&sfupeer.Source{ID: id, Kind: kind, Codec: codec, Metadata: id})
			}
		}
	}
	if err != nil {
		m.t.Logf("connect to %s: %v", p.url, err)
		if socket != nil {
			socket.Leave()
		}
		return false
	}
	p.Socket = socket
	return true
}

// flows waits until each member receives new, decodable audio and video of the other. A member whose
// websocket has closed reconnects with the same token.
func (m *meeting) flows() {
	m.t.Helper()
	const packets = 25
	first := map[string]int{}
	testkit.Within(m.t, 10*time.Second, "both members receive audio and video", func() bool {
		if !m.connect(0) || !m.connect(1) {
			return false
		}
		all := true
		for i, p := range m.members {
			for _, track := range m.members[1-i].tracks {
				got := p.Received(track).Packets
				if had, ok := first[track]; !ok || got < had {
					first[track] = got
				}
				all = all && got >= first[track]+packets
			}
		}
		return all
	})
	for i, p := range m.members {
		for _, track := range m.members[1-i].tracks {
			m.must(sfupeer.Decodes(m.t.Context(), p.Client, track))
		}
	}
}
