package mixed

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/simlab"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

type ingressInfo struct {
	ID  string `json:"ingress_id"`
	Key string `json:"stream_key"`
}

// wrongKey names the ingress, but has another secret. No key has the digit 0.
func (i ingressInfo) wrongKey() string { return i.Key[:len(i.Key)-1] + "0" }

func (i ingressInfo) request() string { return `{"ingressId":"` + i.ID + `"}` }

func (l *serviceLab) createIngress(n *spanlab.Node, input string) ingressInfo {
	l.t.Helper()
	body := `{"inputType":"` + input + `_INPUT","roomName":"talk","participantIdentity":"studio"}`
	return decodeResponse[ingressInfo](l.t, l.twirp(n, "Ingress/CreateIngress", body, http.StatusOK))
}

func (l *serviceLab) awaitIngress(n *spanlab.Node, i ingressInfo, status string) {
	l.t.Helper()
	testkit.Within(l.t, 3*spanlab.Limit, "the ingress is "+status, func() bool {
		return strings.Contains(l.twirp(n, "Ingress/ListIngress", i.request(), http.StatusOK), "ENDPOINT_"+status)
	})
}

// whip sends a request of WHIP or WHEP, and returns its Location.
func (l *serviceLab) whip(what string, n *spanlab.Node, r apiRequest, key string, want int) string {
	l.t.Helper()
	request, err := http.NewRequestWithContext(l.t.Context(), r.method, n.API+r.path, strings.NewReader(r.body))
	if err != nil {
		l.t.Fatal(err)
	}
	request.Header = http.Header{"Authorization": {"Bearer " + key}, "Content-Type": {"application/sdp"}}
	response, err := n.Client().Do(request)
	if err != nil {
		l.t.Fatal(err)
	}
	defer response.Body.Close()
	if body, _ := io.ReadAll(response.Body); response.StatusCode != want {
		l.t.Errorf("%s: %d %.80q, want %d", what, response.StatusCode, body, want)
	}
	return response.Header.Get("Location")
}

// publishRTMP opens a stream that has no media. It sends the handshake and the commands at once.
func (l *serviceLab) publishRTMP(n *spanlab.Node, key string) net.Conn {
	l.t.Helper()
	const number, null = "\x00\x3f\xf0\x00\x00\x00\x00\x00\x00", "\x05" // in AMF0
	text := func(s string) string { return fmt.Sprintf("\x02\x00%c%s", len(s), s) }
	data := "\x03" + strings.Repeat("\x00", 2*1536)
	for _, command := range []string{
		text("connect") + number + "\x03\x00\x03app" + text("live") + "\x00\x05tcUrl" + text("rtmp://"+n.Host.Addr()+"/live") + "\x00\x00\x09",
		text("createStream") + number + null,
		text("publish") + number + null + text(key) + text("live"),
	} {
		data += fmt.Sprintf("\x03\x00\x00\x00\x00\x00%c\x14\x00\x00\x00\x00%s", len(command), command)
	}
	conn, err := l.Clients.Dial(l.t.Context(), "tcp", n.Host.Addr()+":1935")
	if err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(func() { _ = conn.Close() })
	_, err = io.WriteString(conn, data)
	if err != nil {
		l.t.Fatal(err)
	}
	return conn
}

// expectClose reads until the node closes a stream, which it must do before the missing media end that.
func (l *serviceLab) expectClose(what string, conn net.Conn, reason string) {
	l.t.Helper()
	_ = conn.SetReadDeadline(time.Now().Add(3 * time.Second))
	data, err := io.ReadAll(conn)
	_ = conn.Close()
	if err != nil || !strings.Contains(string(data), reason) {
		l.t.Errorf("%s: %q %v, want %q and the end", what, data[max(0, len(data)-100):], err, reason)
	}
}

func TestIngressRefusals(t *testing.T) {
	withServices(t, 1, standalone, map[string]string{"FJ_RTMP_PORT": ""}, func(t *testing.T, l *serviceLab) {
		const whip, valid = `"inputType":"WHIP_INPUT",`, `"inputType":"WHIP_INPUT","roomName":"a","participantIdentity":"b",`
		n, long := l.Nodes[0], strings.Repeat("x", 300)
		for _, c := range []struct {
			fields, want string
			status       int
		}{
			{`"roomName":"a","participantIdentity":"b"`, "FJ_RTMP_PORT", 412},
			{`"inputType":"URL_INPUT","url":"` + l.hookURL + `"`, "URL_INPUT", 501},
			{whip + `"enabled":false`, "enabled", 501},
			{whip + `"roomName":"a"`, "participant_identity", 400},
			{whip + `"participantIdentity":"b"`, "room", 400},
			{whip + `"roomName":"a","participantIdentity":"` + strings.Repeat(long, 10) + `"`, "the participant's", 400},
			{valid + `"name":"` + long + `"`, "name may have", 400},
			{valid + `"participantName":"` + long + `"`, "participant's name", 400},
			{valid + `"participantMetadata":"` + strings.Repeat("x", 64<<10+1) + `"`, "participant's metadata", 400},
		} {
			l.twirp(n, "Ingress/CreateIngress", "{"+c.fields+"}", c.status, c.want)
		}
		for _, method := range []string{"CreateIngress", "ListIngress", "DeleteIngress"} {
			l.twirp(n, "Ingress/"+method, `{}`, http.StatusUnauthorized)
		}
		l.twirp(n, "Ingress/DeleteIngress", `{}`, http.StatusNotFound)
		l.twirp(n, "Ingress/UpdateIngress", `{}`, http.StatusNotImplemented)
		l.twirp(n, "Ingress/ListIngress", `{}`, http.StatusOK, "!IN_", "!rtmp")
		l.expect(n.Fjord, apiRequest{http.MethodGet, "/cluster/ports", ""}, http.StatusOK, "!rtmp")
		l.createIngress(n, "WHIP")
		l.twirp(n, "Ingress/ListIngress", `{"roomName":"other"}`, http.StatusOK, "!IN_")
	})
}

func TestIngressKeyOpensOnlyItsStream(t *testing.T) {
	withServices(t, 1, standalone, nil, func(t *testing.T, l *serviceLab) {
		n, offer := l.Nodes[0], apiRequest{http.MethodPost, "/whip/talk", whipOffer}
		whip, rtmp := l.createIngress(n, "WHIP"), l.createIngress(n, "RTMP")
		n.Kill(t)
		l.expectSealed(n, "ingress", whip.Key)
		l.launch(n)
		l.whip("a wrong secret", n, offer, whip.wrongKey(), http.StatusUnauthorized)
		l.whip("a key for RTMP", n, offer, rtmp.Key, http.StatusUnauthorized)
		l.whip("WHEP", n, apiRequest{http.MethodPost, "/whep/talk", "v=0"}, whip.Key, http.StatusUnauthorized)
		l.whip("another room", n, apiRequest{http.MethodPost, "/whip/other", "v=0"}, whip.Key, http.StatusUnauthorized)
		l.whip("an invalid offer", n, apiRequest{http.MethodPost, "/whip/talk", "v=0"}, whip.Key, http.StatusBadRequest)
		l.expectClose("a key for WHIP", l.publishRTMP(n, whip.Key), "invalid stream key")
		l.expectClose("a wrong secret by RTMP", l.publishRTMP(n, rtmp.wrongKey()), "invalid stream key")
		l.expect(n.Fjord, apiRequest{http.MethodGet, "/room/talk", ""}, http.StatusNotFound)

		l.whip("the right key", n, offer, whip.Key, http.StatusCreated)
		l.awaitIngress(n, whip, "PUBLISHING")
		other := l.whip("another peer", n, offer, n.AddPeer("talk").Token, http.StatusCreated)
		_, other, _ = strings.Cut(other, "/whip/")
		l.whip("the end of another peer's session", n, apiRequest{http.MethodDelete, "/whip/" + other, ""}, whip.Key, http.StatusNotFound)
		l.twirp(n, "Ingress/DeleteIngress", whip.request(), http.StatusOK)
		l.expectWebhooks("ingress_started PUBLISHING", "ingress_ended INACTIVE")
		l.whip("a deleted key", n, offer, whip.Key, http.StatusUnauthorized)
		if log := n.Log(); strings.Contains(log, whip.Key[:len(whip.Key)-1]) || strings.Contains(log, rtmp.Key[:len(rtmp.Key)-1]) {
			t.Errorf("the log has a key: %s", log)
		}
	})
}

func TestIngressObeysItsRoom(t *testing.T) {
	withServices(t, 1, standalone, map[string]string{"FJ_LIVEKIT_AUTO_CREATE": "false"}, func(t *testing.T, l *serviceLab) {
		n := l.Nodes[0]
		whip, rtmp := l.createIngress(n, "WHIP"), l.createIngress(n, "RTMP")
		n.MustPostRoom(t, `{"roomId":"talk","videoCodec":"vp8"}`)
		l.expectClose("a room for VP8", l.publishRTMP(n, rtmp.Key), "needs H.264")
		n.Request(http.MethodDelete, "/room/talk", "", nil)
		l.expectClose("no room", l.publishRTMP(n, rtmp.Key), "cannot join room")
		l.expect(n.Fjord, apiRequest{http.MethodGet, "/room/talk", ""}, http.StatusNotFound)

		n.Status(http.MethodPost, "/room", `{"roomId":"talk"}`)
		offer := apiRequest{http.MethodPost, "/whip/talk", whipOffer}
		l.whip("a client with the ingress's identity", n, offer, signed("talk", "studio", claims{}).Token, http.StatusCreated)
		l.whip("the encoder after that client", n, offer, whip.Key, http.StatusConflict)
		l.awaitIngress(n, whip, "ERROR")
	})
}

// The encoder's node is absent when the ingress is created, and later crashes.
func TestIngressThroughRestarts(t *testing.T) {
	for _, routing := range []string{"off", "spanning"} {
		t.Run(routing, func(t *testing.T) {
			simlab.Simulate(t, func(t *testing.T) {
				l := newServiceLab(t, 2, routing, nil)
				a, b := l.Nodes[0], l.Nodes[1]
				l.launch(a, b)
				b.Terminate()
				info := l.createIngress(a, "RTMP")
				l.twirp(a, "RoomService/CreateRoom", `{"name":"talk"}`, http.StatusOK)
				l.launch(b)
				l.publishRTMP(b, info.Key)
				l.awaitIngress(a, info, "PUBLISHING")
				l.expectWebhooks("ingress_started PUBLISHING")
				b.Kill(t)
				l.launch(b)
				l.awaitIngress(a, info, "ERROR")
				l.expectWebhooks("ingress_ended ERROR")

				encoder := l.publishRTMP(b, info.Key)
				l.awaitIngress(a, info, "PUBLISHING")
				l.twirp(a, "Ingress/DeleteIngress", info.request(), http.StatusOK)
				l.expectClose("the deletion", encoder, "")
				l.expectWebhooks("ingress_started PUBLISHING", "ingress_ended INACTIVE")
				l.expectClose("a deleted key", l.publishRTMP(b, info.Key), "invalid stream key")
				l.twirp(b, "Ingress/ListIngress", info.request(), http.StatusNotFound)
			})
		})
	}
}
