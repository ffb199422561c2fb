package mixed

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
	pb "github.com/fjord-media/fjord/proto"
)

// whipOffer has no candidates. Its peer counts as connected until the media time out.
var whipOffer = "v=0\r\no=- 1 1 IN IP4 127.0.0.1\r\ns=-\r\nt=0 0\r\na=group:BUNDLE 0\r\n" +
	"m=audio 9 UDP/TLS/RTP/SAVPF 111\r\na=mid:0\r\na=sendonly\r\na=rtpmap:111 opus/48000/2\r\n" +
	"a=ice-ufrag:user\r\na=ice-pwd:0123456789012345678901\r\na=fingerprint:sha-256 " + strings.Repeat("AB:", 31) + "AB\r\n"

// offers posts a WHIP offer to a node, and checks the status of the response.
func (l admissionLab) offers(n *spanlab.Node, token string, want int) {
	l.t.Helper()
	request, err := http.NewRequestWithContext(l.t.Context(), http.MethodPost, n.API+"/whip/"+l.room, strings.NewReader(whipOffer))
	if err != nil {
		l.t.Fatal(err)
	}
	request.Header.Set("Authorization", "Bearer "+token)
	request.Header.Set("Content-Type", "application/sdp")
	response, err := n.Client().Do(request)
	if err != nil {
		l.t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != want {
		l.t.Fatalf("WHIP at %s: status %d, want %d: %.80q %v", n.Name, response.StatusCode, want, body, err)
	}
}

// awaitOnlyPeer waits until every node reports the media node and the metadata of the room's only peer.
func (l admissionLab) awaitOnlyPeer(media *spanlab.Node, metadata string) {
	l.t.Helper()
	for _, n := range l.Nodes {
		testkit.Within(l.t, spanlab.Limit, n.Name+" has the peer on "+media.Name+" with "+metadata, func() bool {
			var r struct {
				Peers []struct {
					Node     string
					Metadata json.RawMessage
				}
			}
			n.Request(http.MethodGet, "/room/"+l.room, "", &r)
			return len(r.Peers) == 1 && r.Peers[0].Node == media.Name && string(r.Peers[0].Metadata) == metadata
		})
	}
}

func (l admissionLab) setsMetadata(client lightClient, metadata string) {
	l.t.Helper()
	event := &pb.PeerMessage_MediaEvent{Data: `{"type":"updateEndpointMetadata","data":{"metadata":` + metadata + `}}`}
	frame, err := proto.Marshal(&pb.PeerMessage{Content: &pb.PeerMessage_MediaEvent_{MediaEvent: event}})
	if err != nil {
		l.t.Fatal(err)
	}
	err = client.Write(l.t.Context(), websocket.MessageBinary, frame)
	if err != nil {
		l.t.Fatal(err)
	}
}

const whipMetadata = `{"client":"WHIP"}`

// An offer replaces a WHIP session on another node, but never a websocket, whatever its metadata.
func TestWHIPReplacesOnlyWHIP(t *testing.T) {
	simlab.Subtest(t, "a websocket with the metadata of WHIP", func(t *testing.T) {
		c := startSigning(t, 2, "spanning")
		first, second := c.Nodes[0], c.Nodes[1]
		l := newAdmissionLab(t, c, `{}`)
		token := first.AddPeer(l.room).Token
		client := l.enters(first, token, "")
		l.setsMetadata(client, whipMetadata)
		l.awaitOnlyPeer(first, whipMetadata)
		l.offers(second, token, http.StatusConflict)
	})
	simlab.Subtest(t, "a WHIP session", func(t *testing.T) {
		c := startSigning(t, 2, "spanning")
		first, second := c.Nodes[0], c.Nodes[1]
		l := newAdmissionLab(t, c, `{}`)
		token := first.AddPeer(l.room).Token
		l.offers(first, token, http.StatusCreated)
		l.awaitOnlyPeer(first, whipMetadata)
		l.offers(second, token, http.StatusCreated)
		l.awaitOnlyPeer(second, whipMetadata)
	})
	// The media node replaces the session without a PeerConnected event.
	simlab.Subtest(t, "a websocket that has replaced a WHIP session", func(t *testing.T) {
		c := startSigning(t, 2, "spanning")
		first, second := c.Nodes[0], c.Nodes[1]
		l := newAdmissionLab(t, c, `{}`)
		token := l.sign("ana", claims{})
		l.offers(first, token, http.StatusCreated)
		l.awaitOnlyPeer(first, whipMetadata)
		l.enters(first, l.sign("ana", claims{"replace": true}), "")
		l.awaitOnlyPeer(first, `{}`)
		l.offers(second, l.sign("ana", claims{}), http.StatusConflict)
	})
}

// A drain names the WHIP session that it waits for. The others do not wait for the encoder's retry.
func TestStopEndsAWHIPSource(t *testing.T) {
	simlab.Run(t, func(t *testing.T) {
		c := spanlab.Start(t, nil)
		room, owner, node, _ := c.Room("")
		viewer, encoder := c.Join(owner, room), node.AddPeer(room)
		admissionLab{t: t, room: room}.offers(node, encoder.Token, http.StatusCreated)
		testkit.Within(t, spanlab.Limit, "the source is seen", func() bool { return hasEventWith(viewer.Client, encoder.Peer.ID) })
		node.BeginMoves()
		if _, body, _ := node.Do(http.MethodGet, "/cluster", ""); !strings.Contains(body, "WHIP or WHEP sessions (1 in room "+room+")") {
			t.Errorf("the drain does not name the session: %s", body)
		}
		node.Terminate()
		testkit.Within(t, spanlab.Limit, "the source leaves", func() bool { return viewer.Count("endpointRemoved") == 1 })
		if owner.Seats(room)[encoder.Peer.ID] == "" {
			t.Error("the source has stayed until the encoder's time to retry was over")
		}
	})
}
