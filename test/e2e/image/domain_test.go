//go:build e2e

package image

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/acmelab"
)

// The manual's Compose file for FJ_DOMAIN. The container gets no network from Docker, and is
// then connected to the lab's, so it can reach no other CA. Its replacement reuses the certificate.
//
//fjord:soak CI has TestDomainFromTheREADME and TestOneServer
func TestDomain(t *testing.T) {
	const url = "https://call.example.com"
	d, lab, dir := testkit.StartDocker(t), acmelab.New(t, acmelab.Options{}), acmelab.OpenDir(t)
	router, client := lab.AddHost("192.0.2.1/24"), lab.AddHost("192.0.2.9/24")
	lab.Point("call.example.com", "192.0.2.1")
	text := regexp.MustCompile(`    ports:\n(      - .*\n)+`).ReplaceAllString(testkit.Block(t, "docs/operate/https.md", "Debian and Docker", "yaml"), "    network_mode: none\n")
	text = strings.NewReplacer(
		"image: fjord", "image: "+build(t, d),
		"    environment:\n", "    environment:\n      FJ_ACME_DIRECTORY: "+acmelab.Directory+"\n      FJ_ACME_CA_CERT_PATH: /test-ca.pem\n",
		"    volumes:\n", "    volumes:\n      - "+lab.DirectoryRoot+":/test-ca.pem:ro\n      - "+dir+"/resolv.conf:/etc/resolv.conf:ro\n",
	).Replace(text)
	for name, text := range map[string]string{"compose.yaml": text, "resolv.conf": "nameserver " + acmelab.NameServer + "\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	lab.Token = generateToken(t, dir)
	inside := lab.AddInside(router, "10.0.0.1/24", "10.0.0.2/24") // for its NAT; the container takes its interface
	lab.Publish(router, inside, 80, 443, 50000)
	c := d.Up(t, filepath.Join(dir, "compose.yaml"))
	inside.Run("sh", "-ec", `ip link set eth0 netns $0
		nsenter --net --target $0 sh -ec 'ip address add 10.0.0.2/24 dev eth0; ip link set eth0 up; ip route add default via 10.0.0.1'`, strconv.Itoa(c.Pid(t, "fjord")))
	lab.WaitReady(client, url)
	connected(t, c, "media address is now 192.0.2.1|turn_ip: {192, 0, 2, 1}", "fjord")
	lab.Calls(client, url, "192.0.2.1:50000")

	c.Type(t, "docker compose -f compose.yaml up --detach --force-recreate")
	connected(t, c, "Using the stored certificate(?s:.*)Clients need", "fjord")
	c.Type(t, "docker compose -f compose.yaml exec fjord fjord health")
}
