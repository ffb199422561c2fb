//go:build e2e

package browser

import (
	"crypto/x509"
	"os"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/acmelab"
	"github.com/fjord-media/fjord/internal/testkit/netem"
)

// The README's server runs behind a 1:1 NAT, with only the README's ports open.
func TestInitBehindACloudsNAT(t *testing.T) {
	overlap(t, heavy)
	lkModules(t)
	const domain = "call.example.com"
	lab := acmelab.New(t, acmelab.Options{})
	router := lab.AddHost("192.0.2.1/24")
	server := lab.AddInside(router, "10.0.0.1/24", "10.0.0.2/24")
	server.SetResolver(acmelab.NameServer)
	lab.Publish(router, server, 443, 80, 50000)
	lab.Point(domain, router.Addr())
	guest := lab.AddHost("192.0.2.10/24")
	guest.Run("ip", "route", "add", "default", "dev", "eth0") // browsers look for one

	terminal := lab.Server(server, "FJ_LIVEKIT_KEYS="+lkKeys, "FJ_CHECK_ORIGIN=false", "FJ_SERVER_API_TOKEN="+testkit.Token)
	terminal.Run(t, "fjord init --env-file=fjord.env "+domain)
	lab.Token = testkit.Token
	process := terminal.Type(t, "fjord --env-file fjord.env")
	lab.WaitReady(guest, "https://"+domain)

	t.Run("only a neighbor gets the private address", func(t *testing.T) {
		root, err := os.ReadFile(lab.Root)
		roots := x509.NewCertPool()
		if err != nil || !roots.AppendCertsFromPEM(root) {
			t.Fatalf("the CA's root: %v", err)
		}
		node := testkit.ReachFrom(guest, "http://192.0.2.1:443", process).OverHTTPS(domain, roots)
		m := &meeting{t: t, node: node, room: node.MustPostRoom(t, "").ID}
		network := strictNetwork{domain: domain}

		// The NAT does not forward the router's own packets, so they reach only the private address.
		router.Run("ip", "route", "add", "default", "dev", "eth0")
		router.SetHosts("127.0.0.1 localhost", server.Addr()+" "+domain)
		neighbor := network.join(m, browserOn(t, router, "chromium"), ownSDK, "neighbor")
		outside := network.join(m, browserOn(t, guest, "chromium"), ownSDK, "guest")
		outside.progress(neighbor.both()...)

		v := outside.until(mediaLimit, "has TURN servers", func(v view) bool { return len(v.ICEServers) > 0 })
		if v.Relay != "" || strings.Contains(strings.Join(v.ICEServers, " "), server.Addr()) {
			t.Errorf("the guest uses the relay %q of %q", v.Relay, v.ICEServers)
		}
	})

	// As with Let's Encrypt, the system trusts the CA, and libwebrtc does not.
	t.Run("LiveKit's native SDK connects with only TCP 443", func(t *testing.T) {
		firewalled := lab.AddBehindFirewall("192.0.2.11/24", netem.Shape{Delay: 5})
		firewalled.SetHosts("127.0.0.1 localhost", router.Addr()+" "+domain)
		runtime := startBridgeUnder(t, "node", lkProcesses, firewalled, append(firewalled.Under(), "env", "SSL_CERT_FILE="+lab.Root))
		t.Cleanup(runtime.close)

		labels := &lkLab{t: t}
		join := func(with lkClient, identity string) *lkPeer {
			p := &lkPeer{lab: labels, with: with, page: runtime.openProgram(t, with.program(t), with.sdk, identity)}
			p.call("join", map[string]any{"url": "wss://" + domain, "token": lkToken("room", identity, nil), "key": "", "twoConnections": with.twoConnections}, nil)
			return p
		}
		agent := join(lkNode, "agent")
		phone := join(lkNodeTwo, "phone")
		phone.decodes(agent.microphone())
		agent.decodes(phone.microphone())
	})
}
