//go:build e2e

package mixed

import (
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/elixir"
)

// A crashed machine is missing while DNS lists it. Afterwards it is gone, unless the cluster has
// fewer members than expected.
func TestReplacedMachineIsGone(t *testing.T) {
	t.Parallel()
	lab := testkit.NewLab(t)
	ns := lab.AddHost("10.77.0.53/24")
	dns := testkit.StartDNS(t, ns)
	all := hosts(lab, ns, "10.77.0.%d/24", 3)
	d := elixir.Start(t, doubleOn(t, all[1], "app", nil))
	dns.Set(t, dnsName, all[0].Addr(), all[1].Addr())
	f := on(t, all[0], "app", checked(byDNS("200"))).WaitUp(t)
	members(t, 3*time.Second, 2, f)
	expect := func(ok bool, text string, flags ...string) {
		t.Helper()
		testkit.Within(t, 5*time.Second, "fjord check --peers prints "+text, func() bool {
			out, err := all[0].Try("env", append([]string{"FJ_PORT=8080", "FJ_SERVER_API_TOKEN=" + checkedToken, testkit.Binary(t), "check", "--peers"}, flags...)...)
			return (err == nil) == ok && strings.Contains(out, text) && (!ok || !contains(out, "missing", "is down", "be reached"))
		})
	}
	d.Kill(t)
	expect(false, "missing: app@"+all[1].Addr())
	dns.Set(t, dnsName, all[0].Addr())
	expect(true, "gone: discovery no longer lists it")
	expect(false, "missing: 1 member of 2", "--expect=2")
	dns.Set(t, dnsName, all[0].Addr(), all[2].Addr())
	on(t, all[2], "app", checked(byDNS("200")))
	expect(true, "2 members of 2", "--expect=2")
}
