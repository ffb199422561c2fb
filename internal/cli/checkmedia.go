package cli

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/ipscope"
	"github.com/fjord-media/fjord/internal/cli/mediaclient"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/server/diagnostics"
)

const (
	callLimit   = 10 * time.Second // until the first picture arrives
	callPackets = 20               // that show that it goes on
)

// checkMedia is fjord check --media=URL: two clients meet in a room of a server, once by
// each way that it offers for media. Status 0: they see each other by all of them.
func checkMedia(c call, cfg config.Config, address string, strict bool) int {
	base, err := serverAt(address)
	if err != nil {
		_, _ = fmt.Fprintln(c.stderr, "fjord check:", err)
		return exitUsage
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	room, err := openTestRoom(ctx, base, string(cfg.ServerAPIToken))
	if err != nil {
		_, _ = fmt.Fprintf(c.stdout, "FAILED  API: %v\n", err)
		return exitFailure
	}
	defer room.end()
	_, _ = fmt.Fprintf(c.stdout, "ok      API, at %s\n", room.base.Host)
	report, err := portsAt(ctx, room.base, room.token)
	if err != nil {
		_, _ = fmt.Fprintln(c.stdout, "FAILED  API:", err)
		return exitFailure
	}
	ports := slices.DeleteFunc(report.Ports, func(p httpapi.Port) bool { return !strings.HasPrefix(p.Name, "media") })
	if len(ports) == 0 {
		_, _ = fmt.Fprintln(c.stdout, "warning: No call was tried, because the server has no media port. For calls, unset FJ_WEBRTC_USED there.")
		if strict { // released scripts may check nodes that serve only components
			return exitFailure
		}
	}
	status := exitOK
	for _, p := range ports {
		took, err := room.meet(ctx, &p, c.stdout)
		way := fmt.Sprintf("media over %s, at %s", wayOf(p), p.Reached)
		if errors.Is(err, errNotOffered) {
			_, _ = fmt.Fprintf(c.stdout, "-       %s: %v\n", way, err)
			continue
		}
		if err != nil {
			status = exitFailure
			_, _ = fmt.Fprintf(c.stdout, "FAILED  %s: %v\n", way, err)
			continue
		}
		_, _ = fmt.Fprintf(c.stdout, "ok      %s: first video frame after %d ms\n", way, took.Milliseconds())
	}
	return status
}

func wayOf(p httpapi.Port) string {
	if p.TLS {
		return "TLS"
	}
	return strings.ToUpper(p.Protocol)
}

// testRoom is a room at the node where its peers have to connect.
type testRoom struct {
	base      *url.URL
	token, id string
}

// openTestRoom makes a room. Should this program be killed, it ends by itself.
func openTestRoom(ctx context.Context, base *url.URL, token string) (*testRoom, error) {
	options := fmt.Sprintf(`{"roomId":%q,"peerlessPurgeTimeout":60}`, diagnostics.TestCallPrefix+rand.Text())
	answer, err := callAt(ctx, http.MethodPost, base, "/room", token, options)
	if err != nil {
		return nil, err
	}
	var made struct {
		Data struct {
			Address string `json:"fishjam_address"`
			Room    struct{ ID string }
		}
	}
	if err := json.Unmarshal(answer, &made); err != nil {
		return nil, fmt.Errorf("the answer to POST /room: %w", err)
	}
	at, err := url.Parse(base.Scheme + "://" + made.Data.Address)
	if err != nil {
		return nil, err
	}
	if leadsHome(made.Data.Address, base) {
		return nil, fmt.Errorf("Clients are sent to %s, which is their own machine. Set FJ_HOST there.", made.Data.Address)
	}
	return &testRoom{base: at, token: token, id: made.Data.Room.ID}, nil
}

func (r *testRoom) end() {
	ctx, cancel := context.WithTimeout(context.Background(), toolTimeout)
	defer cancel()
	_, _ = callAt(ctx, http.MethodDelete, r.base, "/room/"+url.PathEscape(r.id), r.token, "") // else it ends by itself
}

// errNotOffered says that clients don't know of a port.
var errNotOffered = errors.New("not advertised to clients (FJ_WEBRTC_TURN_TLS_ADVERTISE)")

// offered lists the addresses that the server advertises for a kind of port, which it does in its
// first response to a client that publishes.
func offered(ctx context.Context, s *mediaclient.Socket, p httpapi.Port) (addresses []string) {
	told := func() (text string) {
		for _, e := range s.Events() {
			if e.Type == "offerData" {
				text = string(e.Data)
			}
		}
		return text
	}
	_ = s.Await(ctx, func() bool { return told() != "" }) // without one there is nothing to wait for
	var offer struct {
		IntegratedTurnServers []struct {
			ServerAddr, Transport string
			ServerPort            int
		}
	}
	_ = json.Unmarshal([]byte(told()), &offer) // then there is no address
	for _, server := range offer.IntegratedTurnServers {
		if strings.EqualFold(server.Transport, wayOf(p)) {
			addresses = append(addresses, fmt.Sprintf("%s:%d", server.ServerAddr, server.ServerPort))
		}
	}
	return addresses
}

// firstResponding returns the first address that responds, and prints those before it, which may be of
// another family or network. If none responds, it returns the first.
func firstResponding(ctx context.Context, p httpapi.Port, addresses []string, out io.Writer) string {
	var skipped strings.Builder
	for _, address := range addresses {
		err := tryPort(ctx, p, address)
		if err == nil {
			_, _ = io.WriteString(out, skipped.String())
			return address
		}
		_, _ = fmt.Fprintf(&skipped, "-       media over %s, at %s: %v\n", wayOf(p), address, err)
	}
	return addresses[0]
}

// meet has a client send video by a port, and another one receive it. If the server advertises several
// addresses, meet sets port.Reached to the one that works.
func (r *testRoom) meet(ctx context.Context, port *httpapi.Port, out io.Writer) (took time.Duration, err error) {
	p := *port
	began := time.Now()
	sender, err := r.enter(ctx, p)
	if err != nil {
		return 0, err
	}
	defer sender.Leave()
	picture := &mediaclient.Source{ID: "picture", Kind: "video", Codec: "VP8", Packets: 1, Size: cameraPacketSize} // checkFrames adds packets
	if err := sender.Publish(picture); err != nil {
		return 0, err
	}
	addresses := offered(ctx, sender, p)
	if p.TLS && len(addresses) == 0 {
		return 0, errNotOffered
	}
	viewer, err := r.enter(ctx, p)
	if err != nil {
		return 0, err
	}
	defer viewer.Leave()
	starting, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	received := func() (got mediaclient.Received) {
		for track, owner := range viewer.Tracks() {
			if owner == sender.ID() {
				got = viewer.Received(track)
			}
		}
		return got
	}
	if viewer.Await(starting, func() bool { return received().Packets >= callPackets }) != nil {
		return 0, r.stuck(p, sender, viewer)
	}
	if viewer.AwaitKeyFrame(starting, received().TrackID) != nil {
		return 0, errors.New("packets arrive, but no keyframe")
	}
	if len(addresses) > 1 {
		port.Reached = firstResponding(ctx, p, addresses, out)
	}
	return received().First.Sub(began), checkFrames(ctx, picture, viewer.Client, received().TrackID, p.Protocol == "udp")
}

// enter adds a peer and connects it.
func (r *testRoom) enter(ctx context.Context, p httpapi.Port) (*mediaclient.Socket, error) {
	answer, err := callAt(ctx, http.MethodPost, r.base, "/room/"+url.PathEscape(r.id)+"/peer", r.token, `{"type":"webrtc","options":{}}`)
	if err != nil {
		return nil, err
	}
	var added struct{ Data struct{ Token string } }
	if err := json.Unmarshal(answer, &added); err != nil {
		return nil, fmt.Errorf("the answer to POST /room/%s/peer: %w", r.id, err)
	}
	o := mediaclient.Options{Relay: true, TCP: p.Protocol == "tcp", Extensions: p.TLS} // by default, only such clients get TLS
	// Reports of loss would make the server pace its packets and double its retransmissions, which blurs losesSegments.
	o.Silent = true
	if p.TLS {
		o.TLS = &tls.Config{ServerName: ipscope.HostOf(p.Reached), MinVersion: tls.VersionTLS12}
	}
	s, err := mediaclient.Enter(r.base.String(), added.Data.Token, o, nil)
	if err != nil {
		return nil, fmt.Errorf("no websocket at %s: %w. Does a proxy in front of the server pass websockets on, with HTTP/1.1?", r.base.Host, err)
	}
	return s, nil
}

// stuck says why no picture has arrived.
func (r *testRoom) stuck(p httpapi.Port, sender, viewer *mediaclient.Socket) error {
	if leadsHome(p.Reached, r.base) {
		return fmt.Errorf("That is every machine's own address. Set %s there.", p.Variables.Reached)
	}
	if err := tryPort(context.Background(), p, p.Reached); err != nil {
		return err
	}
	for _, s := range []*mediaclient.Socket{sender, viewer} {
		if !s.Connected() {
			return fmt.Errorf("The port answers, but the peer connection is in state %s", s.State())
		}
	}
	return errors.New("Both clients are connected, but no video has arrived. Check the server's log.")
}
