//go:build e2e

package media

import (
	"crypto/tls"
	"encoding/json"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/pion/webrtc/v4"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/sfupeer"
)

// certificate is for localhost.
type certificate struct {
	cert, key string
	trust     *tls.Config
}

func newCertificate(t *testing.T) *certificate {
	c := &certificate{cert: filepath.Join(t.TempDir(), "cert.pem"), key: filepath.Join(t.TempDir(), "key.pem")}
	c.trust = &tls.Config{RootCAs: testkit.WriteCertificate(t, c.cert, c.key, 1, "localhost")}
	return c
}

// startHTTPS starts a node that has no TURN variable unless more does, and returns its FJ_HOST.
func startHTTPS(t *testing.T, c *certificate, more map[string]string) (*node, string) {
	port := strconv.Itoa(testkit.FreePorts(t, 1)[0])
	env := map[string]string{"FJ_PORT": port, "FJ_HOST": "localhost:" + port, "FJ_SSL_CERT_PATH": c.cert, "FJ_SSL_KEY_PATH": c.key}
	maps.Copy(env, more)
	f := testkit.StartFjord(t, testkit.FjordOptions{Env: env}).OverHTTPS("localhost", c.trust.RootCAs).WaitUp(t)
	return &node{Fjord: f}, env["FJ_HOST"]
}

// overTLS is a client that has Fjord's extensions and uses only TURN over TLS.
func overTLS(trust *tls.Config) sfupeer.Options {
	return sfupeer.Options{Relay: true, TLS: trust, Extensions: true, KeepPath: true, HTTP: &http.Client{Transport: &http.Transport{TLSClientConfig: trust}}}
}

// advertisedTLS is the host and port of TURN over TLS that a new peer gets, or "".
func advertisedTLS(t *testing.T, n *node, extensions bool) string {
	t.Helper()
	p := n.join(t, n.MustPostRoom(t, "").ID, sfupeer.Options{Relay: true, Extensions: extensions, HTTP: n.Client()})
	publish(t, p, audio("a"))
	testkit.Within(t, limit, "offerData", func() bool { return p.Count("offerData") > 0 })
	return tlsServerOf(t, p)
}

func tlsServerOf(t *testing.T, p *peer) string {
	t.Helper()
	var offer struct {
		IntegratedTurnServers []struct {
			ServerAddr, Transport string
			ServerPort            int
		}
	}
	for _, e := range p.Events() {
		if e.Type == "offerData" && json.Unmarshal(e.Data, &offer) != nil {
			t.Fatalf("offerData %s", e.Data)
		}
	}
	var found []string
	for _, s := range offer.IntegratedTurnServers {
		if s.Transport == "tls" {
			found = append(found, s.ServerAddr+":"+strconv.Itoa(s.ServerPort))
		}
	}
	return strings.Join(found, " ")
}

// linkedTLS is the host and port of TURN over TLS in the Link headers of a WHIP response, or "".
func linkedTLS(t *testing.T, n *node) string {
	t.Helper()
	pc := sfupeer.NewConnection(t)
	if _, err := pc.AddTransceiverFromKind(webrtc.RTPCodecTypeAudio, webrtc.RTPTransceiverInit{Direction: webrtc.RTPTransceiverDirectionSendonly}); err != nil {
		t.Fatal(err)
	}
	a := n.mustAddPeer(t, n.MustPostRoom(t, "").ID)
	answer, err := sfupeer.WHIP{Token: a.token, HTTP: n.Client()}.Post(n.API+"/whip/"+a.room, pc)
	if err != nil {
		t.Fatal(err)
	}
	_, link, _ := strings.Cut(strings.Join(answer.Header.Values("Link"), ", "), "<turns:")
	address, _, _ := strings.Cut(link, "?transport=tcp>")
	return address
}

func TestWhoGetsTURNOverTLS(t *testing.T) {
	c, separate := newCertificate(t), strconv.Itoa(testkit.FreePorts(t, 1)[0])
	for name, tc := range map[string]struct {
		env             map[string]string
		ours, published string // "host": FJ_HOST
	}{
		"by default":    {nil, "host", ""},
		"all":           {map[string]string{"FJ_WEBRTC_TURN_TLS_ADVERTISE": "true"}, "host", "host"},
		"none":          {map[string]string{"FJ_WEBRTC_TURN_TLS_ADVERTISE": "false"}, "", ""},
		"mapped port":   {map[string]string{"FJ_HOST": "localhost"}, "localhost:443", ""},
		"proxy":         {map[string]string{"FJ_HOST": "localhost/media"}, "", ""},
		"separate port": {map[string]string{"FJ_WEBRTC_TURN_TLS_PORT": separate}, "localhost:" + separate, ""},
	} {
		t.Run(name, func(t *testing.T) {
			n, host := startHTTPS(t, c, tc.env)
			got := []string{advertisedTLS(t, n, true), linkedTLS(t, n), advertisedTLS(t, n, false)}
			want := []string{tc.ours, tc.ours, tc.published}
			for i := range want {
				if want[i] == "host" {
					want[i] = host
				}
			}
			if !slices.Equal(got, want) {
				t.Errorf("Fjord's client, WHIP and a published SDK get %q, want %q", got, want)
			}
		})
	}
}

// A call on the HTTPS port outlasts a new certificate and continues during a drain.
func TestSharedPort(t *testing.T) {
	c := newCertificate(t)
	n, host := startHTTPS(t, c, nil)
	for flag, want := range map[string]string{"--media=": "ok      media over TLS, at " + host, "--ports=": "for clients (TURN over TLS)"} {
		testkit.Within(t, limit, "fjord check "+flag, func() bool { // it has short timeouts of its own
			check := exec.Command(testkit.Binary(t), "check", flag+"https://"+host)
			check.Env = append(os.Environ(), "SSL_CERT_FILE="+c.cert, "FJ_SERVER_API_TOKEN="+testkit.Token)
			out, err := check.CombinedOutput()
			t.Logf("%s", out)
			return err == nil && strings.Contains(string(out), want)
		})
	}
	room := n.MustPostRoom(t, "").ID
	a, b, late := n.join(t, room, overTLS(c.trust)), n.join(t, room, overTLS(c.trust)), n.mustAddPeer(t, room)
	publish(t, a, video("a:v"))
	flows(t, b, "a:v", 20)

	renewed := &tls.Config{RootCAs: testkit.WriteCertificate(t, c.cert, c.key, 2, "localhost")}
	testkit.Within(t, limit, "the new certificate is used", n.OverHTTPS("localhost", renewed.RootCAs).Up)
	if status, text, err := n.Do(http.MethodPost, "/drain", ""); err != nil || status >= http.StatusMultipleChoices {
		t.Fatalf("POST /drain: %d %s %v", status, text, err)
	}
	for _, p := range []*peer{n.mustConnect(t, late, overTLS(renewed)), b} {
		flows(t, p, "a:v", 20)
		if err := sfupeer.Decodes(t.Context(), p.Client, "a:v"); err != nil {
			t.Error(err)
		}
	}
}

// Only its media node knows a peer's TURN credentials, whichever node has its websocket.
func TestSharedPortOfTheMediaNode(t *testing.T) {
	c, epmd := newCertificate(t), strconv.Itoa(testkit.FreePorts(t, 1)[0])
	nodes := map[string]*node{}
	for _, name := range []string{"f1", "f2"} {
		n, host := startHTTPS(t, c, map[string]string{
			"FJ_DIST_ENABLED": "true", "FJ_DIST_EPMD": "embedded", "ERL_EPMD_PORT": epmd, "FJ_ROOM_ROUTING": "spanning",
			"FJ_SECRET_KEY_BASE": strings.Repeat("secret", 11), "FJ_DIST_NODE_NAME": name + "@localhost", "FJ_DIST_NODES": "f1@localhost f2@localhost",
		})
		nodes[host] = n
	}
	all := slices.Collect(maps.Values(nodes))
	testkit.WaitMesh(t, limit, all[0].Fjord, all[1].Fjord)
	testkit.Within(t, limit, "both nodes are ready", func() bool { return all[0].Ready() && all[1].Ready() })
	room := all[0].MustPostRoom(t, "")
	owner := nodes[room.Address]
	other := all[1-slices.Index(all, owner)]
	a, b := owner.join(t, room.ID, overTLS(c.trust)), other.join(t, room.ID, overTLS(c.trust))
	publish(t, a, video("a:v"))
	flows(t, b, "a:v", 20)
	if err := sfupeer.Decodes(t.Context(), b.Client, "a:v"); err != nil {
		t.Error(err)
	}
	if got := tlsServerOf(t, b); got != room.Address {
		t.Errorf("the peer at the other node got %q, want the room's owner %s", got, room.Address)
	}
}
