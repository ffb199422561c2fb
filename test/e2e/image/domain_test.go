//go:build e2e

package image

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/acmelab"
)

// dockerServer is a machine with its own engine, and the folder of its Compose file.
type dockerServer struct {
	testkit.Terminal
	*testkit.Compose
	engine *testkit.Docker
}

// newDockerServer builds an image that trusts only the lab's CA, so the Compose file needs no change.
func newDockerServer(t *testing.T, lab *acmelab.Lab, address string) *dockerServer {
	t.Helper()
	host, context := lab.AddHost(address+"/24"), prebuilt(t)
	s := &dockerServer{Terminal: testkit.Terminal{Host: host, Dir: t.TempDir()}, engine: testkit.StartDockerOn(t, host, acmelab.NameServer)}
	s.Run(t, "cp "+lab.DirectoryRoot+" "+context+"/bin/ca-certificates.crt && cp "+testkit.Root(t)+"/compose/production.yaml .")
	if out, err := s.engine.Try(context, "build", "--target", "prebuilt", "--tag", "fjord", "."); err != nil {
		t.Fatalf("docker build: %v\n%s", err, out)
	}
	return s
}

// TestProductionCompose follows the manual from one server to the README's cluster, with Docker's own
// network and published ports. A link of the single server then works at all three.
//
//fjord:soak starts three engines; CI has TestDomainFromTheREADME and TestOneServer
func TestProductionCompose(t *testing.T) {
	const name, url = "call.example.com", "https://call.example.com"
	lab, addresses := acmelab.New(t, acmelab.Options{}), []string{"192.0.2.1", "192.0.2.2", "192.0.2.3"}
	client, first := lab.AddHost("192.0.2.9/24"), newDockerServer(t, lab, addresses[0])
	lab.Point(name, addresses[0])
	commands := testkit.Doc(t, "docs/start/install.md", "Docker", 2)
	up := func(s *dockerServer) {
		file := filepath.Join(s.Dir, strings.Fields(commands[1])[3])
		if _, err := os.Stat(file); err != nil {
			t.Fatal(err)
		}
		s.Compose = s.engine.Up(t, file)
	}
	first.Run(t, strings.Replace(commands[0], "docker run --rm fjord", "fjord", 1)) // the image has the same program
	first.SaveSettings(t, first.Settings(t)+"FJ_ACME_DIRECTORY="+acmelab.Directory+"\n")
	lab.Token = first.Setting(t, "FJ_SERVER_API_TOKEN")
	up(first)
	drains(t, first.Compose, "fjord")
	lab.WaitReady(client, url)
	lab.Calls(client, url, "192.0.2.1:50000")
	post := func(address, path, body string) string {
		t.Helper()
		out, err := lab.Curl(client, "--fail-with-body", "--resolve", name+":443:"+address, "--oauth2-bearer", lab.Token, "--json", body, url+path)
		if err != nil {
			t.Fatalf("POST %s at %s: %v: %s", path, address, err, out)
		}
		return out
	}
	post(addresses[0], "/room", `{"roomId":"weekly"}`)
	invitation := regexp.MustCompile(`#([\w-]+)`).FindStringSubmatch(post(addresses[0], "/room/weekly/invitation", "{}"))[1]

	lab.Follow(first.Terminal, testkit.Doc(t, "docs/cluster/one-name.md", "Set the variables yourself", 3))
	first.Compose.Type(t, commands[1])
	servers := []*dockerServer{first}
	for _, address := range addresses[1:] {
		s := newDockerServer(t, lab, address)
		s.SaveSettings(t, first.Settings(t))
		up(s)
		servers = append(servers, s)
	}
	lab.Point(name, addresses...)
	for i, s := range servers {
		container, inside, _ := strings.Cut(s.Inspect(t, "fjord", "{{.Id}} {{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}"), " ")
		testkit.Within(t, 30*time.Second, addresses[i]+" is ready, and has trunks to both others", func() bool {
			_, err := s.engine.Try("", "exec", container, "fjord", "check", "--peers", "--expect=3")
			metrics, _ := lab.Curl(s.Host, "http://"+inside+":9568/metrics")
			return err == nil && strings.Contains(metrics, `fjord_trunks{state="up"} 2`)
		})
		post(addresses[i], "/call/join", `{"invitation":"`+invitation+`"}`)
	}
	lab.Calls(client, url, "192.0.2.")
	if issued := lab.Issued(); issued != 1 {
		t.Errorf("the CA has issued %d certificates", issued)
	}
}
