//go:build e2e

package netns

import (
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/call"
)

// The documentation's commands for servers, typed on machines with its
// addresses. People on another machine have to see each other.

// onSecond is what the second server's user types: its own name and address
// where the first server's stood.
var onSecond = strings.NewReplacer("192.0.2.1", "192.0.2.2", "192.0.2.2", "192.0.2.1", "f1@", "f2@", "f2@", "f1@")

const apiToken = "FJ_SERVER_API_TOKEN"

// withoutDomain types the commands that start a server without a domain, and returns its API token.
func withoutDomain(t *testing.T, host *testkit.Host, variables, api string) string {
	t.Helper()
	server := testkit.Terminal{Host: host, Dir: t.TempDir()}
	commands := testkit.Doc(t, "docs/start/install.md", "Without a domain", 3)
	server.Run(t, commands[0])
	server.Serve(t, variables+commands[1], api)
	return server.Setting(t, apiToken)
}

// twoServers gives two machines the generated secrets, and returns the command that starts the
// first. variables are those of the first that other commands need.
func twoServers(t *testing.T, lab *testkit.Lab) (one, two testkit.Terminal, start string, variables []string) {
	t.Helper()
	one = testkit.Terminal{Host: lab.AddHost("192.0.2.1/24"), Dir: t.TempDir()}
	two = testkit.Terminal{Host: lab.AddHost("192.0.2.2/24"), Dir: t.TempDir()}
	commands := testkit.Doc(t, "docs/cluster/node-list.md", "Two servers without a domain", 3)
	one.Run(t, strings.Join(commands[:2], "\n"))
	two.SaveSettings(t, one.Settings(t))
	variables = append(strings.Fields(one.Settings(t)), "FJ_DIST_ENABLED=true", "FJ_DIST_MODE=name", "FJ_DIST_NODE_NAME=f1@192.0.2.1")
	return one, two, commands[2], variables
}

// callsOnBoth has calls on both servers, which one of them is asked for.
func callsOnBoth(t *testing.T, people *testkit.Host, token string) {
	t.Helper()
	members(t, testkit.ReachFrom(people, "http://192.0.2.1:8080", nil).As(token), 2)
	at := map[string]bool{}
	for range 2 {
		at[call.Flows(t, people, "http://192.0.2.1:8080", token)] = true
	}
	if !at["192.0.2.1:8080"] || !at["192.0.2.2:8080"] {
		t.Errorf("calls were at %v", at)
	}
}

func TestDocsOneServer(t *testing.T) {
	t.Parallel()
	lab := testkit.NewLab(t)
	token := withoutDomain(t, lab.AddHost("192.0.2.1/24"), "", "192.0.2.1:8080")
	people := testkit.Terminal{Host: lab.AddHost("192.0.2.9/24"), Env: []string{apiToken + "=" + token}}
	post := testkit.Doc(t, "docs/start/install.md", "Without a domain", 3)[2]
	if answer := people.Run(t, post); !strings.Contains(answer, `"fishjam_address":"192.0.2.1:8080"`) {
		t.Errorf("%s: %s", post, answer)
	}
	call.Flows(t, people.Host, "http://192.0.2.1:8080", token)
}

// The second server, and how to test the ports between the two.
func TestDocsSecondServer(t *testing.T) {
	t.Parallel()
	lab := testkit.NewLab(t)
	one, two, command, variablesOfFirst := twoServers(t, lab)
	f1 := one.Serve(t, command, "192.0.2.1:8080")
	f2 := two.Serve(t, onSecond.Replace(command), "192.0.2.2:8080")
	testkit.Within(t, 5*time.Second, "one of them says that it is connected", func() bool {
		return len(f1.Matches(`connected to :"f2@192\.0\.2\.2"\n`))+len(f2.Matches(`connected to :"f1@192\.0\.2\.1"\n`)) == 1
	})
	callsOnBoth(t, lab.AddHost("192.0.2.9/24"), one.Setting(t, apiToken))

	// fjord ping takes the variables of the node.
	one.Env = variablesOfFirst
	commands := append(testkit.Doc(t, "docs/reference/ports.md", "Ports", 3), testkit.Doc(t, "docs/cluster/firewall.md", "Test each step by hand", 4)...)
	for i, want := range []string{"UDP 50000", "open    TCP 9000, for other nodes\n", "ok      media over UDP", "succeeded", "name f2 at port 9000", "succeeded", "pong"} {
		if answer := one.Run(t, commands[i]); !strings.Contains(answer, want) {
			t.Errorf("%s: %s", commands[i], answer)
		}
	}
}

// TestDocsBlockedEPMD follows the guide from the first error to a working cluster.
func TestDocsBlockedEPMD(t *testing.T) {
	t.Parallel()
	lab := testkit.NewLab(t)
	one, two, command, variablesOfFirst := twoServers(t, lab)
	for _, host := range []*testkit.Host{one.Host, two.Host} {
		host.Nft("table inet epmd { chain in { type filter hook input priority 0; iifname eth0 tcp dport 4369 drop; }; }\n")
	}
	two.Serve(t, onSecond.Replace(command), "192.0.2.2:8080")
	one.Serve(t, command, "192.0.2.1:8080")
	one.Env = variablesOfFirst
	prints := func(command string, status int, want string) {
		t.Helper()
		testkit.Within(t, time.Minute, command+" prints "+want, func() bool {
			p := one.Type(t, command)
			return p.WaitExit(t, time.Minute) == status && strings.Contains(p.Log(), want)
		})
	}
	const guide = "docs/cluster/firewall.md"
	peers := testkit.Doc(t, "docs/cluster/firewall.md", "Ask the node", 1)[0]
	prints(peers, 1, testkit.Block(t, guide, "Ask the node", "text"))
	ports := testkit.Doc(t, "docs/cluster/firewall.md", "Test all ports of the other node", 1)[0]
	prints(ports, 1, testkit.Block(t, guide, "Test all ports of the other node", "text"))

	one.Host.Nft("delete table inet epmd\n")
	prints(peers, 1, testkit.Block(t, guide, "If only one machine blocks the port", "text"))
	two.Host.Nft("delete table inet epmd\n")
	testkit.Within(t, time.Minute, "the error ends", func() bool {
		p := one.Type(t, peers)
		return p.WaitExit(t, time.Minute) == 0 && strings.Contains(p.Log(), "2 members") && !strings.Contains(p.Log(), "can't connect")
	})
}

func TestDocsDNS(t *testing.T) {
	t.Parallel()
	lab := testkit.NewLab(t)
	ns := lab.AddHost("192.0.2.53/24")
	dns := testkit.StartDNS(t, ns)
	dns.Set(t, "app.internal", "192.0.2.1", "192.0.2.2")
	editor := testkit.Terminal{Dir: t.TempDir()}
	editor.SaveSettings(t, testkit.Block(t, "docs/cluster/dns.md", "Start the nodes", "env"))
	commands := testkit.Doc(t, "docs/cluster/dns.md", "Start the nodes", 3)
	editor.Run(t, strings.Join(commands[:2], "\n"))
	settings := editor.Settings(t)
	token := editor.Setting(t, apiToken)
	var both []*testkit.Process
	servers := map[string]testkit.Terminal{}
	for address, file := range map[string]string{"192.0.2.1": settings, "192.0.2.2": onSecond.Replace(settings)} {
		server := testkit.Terminal{Host: lab.AddHost(address + "/24"), Dir: t.TempDir()}
		server.Host.SetResolver(ns.Addr())
		server.SaveSettings(t, file)
		records := server.Run(t, testkit.Doc(t, "docs/cluster/dns.md", "Create the records", 1)[0])
		if !strings.Contains(records, "192.0.2.1") || !strings.Contains(records, "192.0.2.2") {
			t.Errorf("the name resolves to %s", records)
		}
		servers[address] = server
		both = append(both, server.Serve(t, commands[2], address+":8080"))
	}
	testkit.Within(t, 2*poll, "one of them says that it is connected", func() bool {
		expr := `\[libcluster:cluster\] connected to :"fishjam@192\.0\.2\.[12]"\n`
		return len(both[0].Matches(expr))+len(both[1].Matches(expr)) == 1
	})
	callsOnBoth(t, lab.AddHost("192.0.2.9/24"), token)

	first, check := servers["192.0.2.1"], testkit.Doc(t, "docs/cluster/dns.md", "Check the cluster", 4)
	if out := first.Run(t, check[0]); !strings.Contains(out, "fishjam@192.0.2.2  up") {
		t.Errorf("%s: %s", check[0], out)
	}
	for _, create := range check[2:] {
		if out := first.Run(t, check[1]+"\n"+create); !strings.Contains(out, `"fishjam_address":"192.0.2.`) {
			t.Errorf("%s: %s", create, out)
		}
	}
}

// Settings in a file, as the configuration's page has them.
func TestDocsSettingsFile(t *testing.T) {
	t.Parallel()
	lab := testkit.NewLab(t)
	server, people := testkit.Terminal{Host: lab.AddHost("192.0.2.1/24"), Dir: t.TempDir()}, lab.AddHost("192.0.2.9/24")
	ns := lab.AddHost("192.0.2.53/24")
	testkit.StartDNS(t, ns).Set(t, "media.example.com", "192.0.2.1")
	server.Host.SetResolver(ns.Addr())
	people.SetResolver(ns.Addr())

	settings := testkit.Block(t, "docs/reference/config.md", "Common settings", "env")
	server.SaveSettings(t, settings)
	server.Serve(t, strings.Join(testkit.Doc(t, "docs/reference/config.md", "Common settings", 2), "\n"), "192.0.2.1:8080")
	if at := call.Flows(t, people, "http://192.0.2.1:8080", server.Setting(t, apiToken)); at != "media.example.com:8080" {
		t.Errorf("the call is at %s", at)
	}
}

// A server behind NAT, with the ports published that the manual says to open:
// it listens on another address than people are told.
func TestDocsBehindNAT(t *testing.T) {
	t.Parallel()
	lab := testkit.NewLab(t)
	router := lab.AddHost("192.0.2.1/24")
	server := testkit.Terminal{Host: lab.AddInside(router, "10.0.0.1/24", "10.0.0.2/24")}
	lab.Publish(router, server.Host, 8080, 50000)
	token := withoutDomain(t, server.Host, "", "10.0.0.2:8080")
	call.Flows(t, lab.AddHost("192.0.2.9/24"), "http://192.0.2.1:8080", token)
}

// People whose network blocks UDP get through with the variable that the page on
// operations names.
func TestDocsWithoutUDP(t *testing.T) {
	t.Parallel()
	lab := testkit.NewLab(t)
	server, people := testkit.Terminal{Host: lab.AddHost("192.0.2.1/24")}, lab.AddHost("192.0.2.9/24")
	people.Nft("table inet out { chain out { type filter hook output priority 0; meta l4proto udp drop; }; }\n")
	token := withoutDomain(t, server.Host, "FJ_WEBRTC_TURN_TCP_PORT=50000 ", "192.0.2.1:8080")
	call.FlowsWithoutUDP(t, people, "http://192.0.2.1:8080", token)
}
