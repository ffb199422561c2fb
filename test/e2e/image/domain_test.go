//go:build e2e

package image

import (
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
	engine *testkit.Docker
}

// newDockerServer builds an image that trusts only the lab's CA, so the Compose file needs no change.
func newDockerServer(t *testing.T, lab *acmelab.Lab, address string) *dockerServer {
	t.Helper()
	host, context := lab.AddHost(address+"/24"), prebuilt(t)
	s := &dockerServer{Host: host, Dir: t.TempDir(), engine: testkit.StartDockerOn(t, host, acmelab.NameServer)}
	s.Run(t, "cp "+lab.DirectoryRoot+" "+context+"/bin/ca-certificates.crt && cp "+testkit.Root(t)+"/compose/production.yaml .")
	if out, err := s.engine.Try(context, "build", "--target", "prebuilt", "--tag", "fjord", "."); err != nil {
		t.Fatalf("docker build: %v\n%s", err, out)
	}
	removeContainersAtEnd(t, s.engine)
	return s
}

// shell runs a command line in the server's folder. It must succeed.
func (s *dockerServer) shell(t *testing.T, line string) string {
	t.Helper()
	out, err := s.engine.Shell(s.Dir, line)
	if err != nil {
		t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return out
}

// inspect prints a template for the container of the Compose file.
func (s *dockerServer) inspect(t *testing.T, template string) string {
	t.Helper()
	id := s.engine.Run("ps", "--all", "--quiet", "--filter", "label=com.docker.compose.service=fjord")
	return strings.TrimSpace(s.engine.Run("inspect", "--format", template, strings.TrimSpace(id)))
}

// removeContainersAtEnd is for an engine that belongs to one test. A failed test gets the containers' logs.
func removeContainersAtEnd(t *testing.T, engine *testkit.Docker) {
	t.Cleanup(func() {
		for id := range strings.FieldsSeq(engine.Run("ps", "--all", "--quiet")) {
			if t.Failed() {
				t.Log(engine.Run("logs", "--tail", "40", id))
			}
			engine.Run("rm", "--force", id)
		}
	})
}

// TestProductionCompose follows the manual from one server to the README's cluster, with Docker's own
// network and published ports. A link of the single server then works at all three.
//
//fjord:soak starts three engines; CI has TestDomainFromTheREADME and TestDockerGuide
func TestProductionCompose(t *testing.T) {
	const name, url = "call.example.com", "https://call.example.com"
	lab, addresses := acmelab.New(t, acmelab.Options{}), []string{"192.0.2.1", "192.0.2.2", "192.0.2.3"}
	client, first := lab.AddHost("192.0.2.9/24"), newDockerServer(t, lab, addresses[0])
	lab.Point(name, addresses[0])
	guide := dockerGuide(t)
	up := func(s *dockerServer) { s.shell(t, guide.up) }
	first.shell(t, guide.init)
	first.SaveSettings(t, first.Settings(t)+"FJ_ACME_DIRECTORY="+acmelab.Directory+"\n")
	lab.Token = first.Setting(t, "FJ_SERVER_API_TOKEN")
	up(first)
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
	up(first)
	servers := []*dockerServer{first}
	for _, address := range addresses[1:] {
		s := newDockerServer(t, lab, address)
		s.SaveSettings(t, first.Settings(t))
		up(s)
		servers = append(servers, s)
	}
	lab.Point(name, addresses...)
	for i, s := range servers {
		container, inside, _ := strings.Cut(s.inspect(t, "{{.Id}} {{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}"), " ")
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
