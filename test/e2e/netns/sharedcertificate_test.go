//go:build e2e

package netns

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/acmelab"
)

// Three nodes obtain one certificate by TLS-ALPN-01. Two renew it by HTTP-01, with the account
// of the third, which is dead.
func TestDomainSharedCertificate(t *testing.T) {
	t.Parallel()
	lab := acmelab.New(t, acmelab.Options{Validity: 21 * time.Second})
	addresses := []string{"192.0.2.1", "192.0.2.2", "192.0.2.3"}
	lab.Point(domain, addresses...)
	env := []string{"FJ_CLUSTER_SERVERS=" + strings.Join(addresses, ","), "FJ_CLUSTER_SECRET=" + rand.Text() + rand.Text()}
	env = append(env, "FJ_ACME_ADDRESSES=false") // the test counts the certificates
	var sites []*site
	var nodes []*testkit.Process
	for _, address := range addresses {
		s := &site{Lab: lab, server: lab.Server(lab.AddHost(address+"/24"), env...)}
		sites, nodes = append(sites, s), append(nodes, s.start(t))
	}
	const obtained, either = "Obtained a certificate", "(Obtained a|Received the) certificate"
	serves := func(i, certificates int) {
		t.Helper()
		testkit.Within(t, time.Minute, fmt.Sprintf("%s serves certificate %d", addresses[i], certificates), func() bool {
			time.Sleep(100 * time.Millisecond)
			if len(nodes[i].Matches(either)) < certificates {
				return false
			}
			_, err := lab.Curl(sites[i].server.Host, "--fail", "--resolve", domain+":443:"+addresses[i], domainURL+"/readyz")
			return err == nil
		})
	}
	for i := range nodes {
		serves(i, 1)
	}
	if n := lab.Issued(); n != 1 {
		t.Fatalf("%d certificates were issued", n)
	}
	var left []int
	for i, p := range nodes {
		if len(p.Matches(obtained)) > 0 {
			p.Kill(t)
		} else {
			left = append(left, i)
			sites[i].closePorts("443")
		}
	}
	// Pebble connects to one address of each DNS response, and does not try another.
	lab.Point(domain, addresses[left[0]], addresses[left[1]])
	warnings := 0
	for _, i := range left {
		serves(i, 2)
		warnings += len(nodes[i].Matches("only on port 80.*TURN over TLS will not work"))
	}
	if replaced := len(lab.CA.Matches("is a replacement of")); lab.Issued() != 2 || replaced == 0 || warnings != 1 {
		t.Errorf("%d certificates, %d orders with replaces, %d warnings", lab.Issued(), replaced, warnings)
	}
}
