//go:build e2e

// Package image builds the container image from the binary under test and
// brings the two compose files up on a Docker engine.
package image

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/call"
)

// build makes the image without a network and puts its name where the compose
// files look for it.
func build(t *testing.T, d *testkit.Docker) string {
	t.Helper()
	dir := prebuilt(t)
	name := fmt.Sprintf("fjord-test:%d", os.Getpid())
	if out, err := d.Try(dir, "build", "--target", "prebuilt", "--tag", name, "."); err != nil {
		t.Fatalf("docker build: %v\n%s", err, out)
	}
	t.Cleanup(func() { d.Run("rmi", "--force", name) })
	t.Setenv("FJORD_IMAGE", name)
	t.Logf("the image has %s bytes", strings.TrimSpace(d.Run("inspect", "--format", "{{.Size}}", name)))
	return name
}

// prebuilt is a folder with what the image is made of.
func prebuilt(t *testing.T) string {
	t.Helper()
	dir := buildContext(t)
	if err := os.Mkdir(filepath.Join(dir, "bin"), 0o755); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("cp", testkit.Binary(t), filepath.Join(dir, "bin", "fjord")).CombinedOutput(); err != nil {
		t.Fatalf("cp: %v\n%s", err, out)
	}
	return dir
}

// buildContext is a folder with what the image is made of but the binary.
func buildContext(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for _, path := range []string{"Dockerfile", ".dockerignore", "LICENSE", "compose"} {
		if out, err := exec.Command("cp", "-r", filepath.Join(testkit.Root(t), path), dir).CombinedOutput(); err != nil {
			t.Fatalf("cp %s: %v\n%s", path, err, out)
		}
	}
	return dir
}

// withFFmpeg: the image that make image-ffmpeg builds encodes pictures, and the server finds
// the program.
func withFFmpeg(t *testing.T, d *testkit.Docker) {
	dir := prebuilt(t)
	if out, err := exec.Command(filepath.Join(testkit.Root(t), "scripts", "ffmpeg.sh"), filepath.Join(dir, "bin", "ffmpeg")).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	name := fmt.Sprintf("fjord-ffmpeg:%d", os.Getpid())
	if out, err := d.Try(dir, "build", "--target", "ffmpeg", "--tag", name, "."); err != nil {
		t.Fatalf("docker build: %v\n%s", err, out)
	}
	t.Cleanup(func() { d.Run("rmi", "--force", name) })
	d.Run("run", "--rm", "--entrypoint", "/ffmpeg", name, "-loglevel", "error", "-f", "lavfi", "-i", "testsrc=duration=1", "-pix_fmt", "yuv420p", "-c:v", "libx264", "-f", "null", "-")
	server := strings.TrimSpace(d.Run("run", "--detach", "--env", "FJ_SERVER_API_TOKEN=development", name))
	t.Cleanup(func() { d.Run("rm", "--force", server) })
	log := ""
	testkit.Within(t, 20*time.Second, "the server runs", func() bool {
		log = d.Run("logs", server)
		return strings.Contains(log, "Clients need")
	})
	if strings.Contains(log, "ffmpeg isn't installed") {
		t.Error(log)
	}
}

// freshClone: the classic builder, which docker-compose uses, builds the stage
// prebuilt on its way to the default one. That must work where nobody has run
// make. (The default one itself needs the network.)
func freshClone(t *testing.T, d *testkit.Docker) {
	name := fmt.Sprintf("fjord-empty:%d", os.Getpid())
	out, err := d.Try(buildContext(t), "build", "--target", "prebuilt", "--tag", name, ".")
	if err != nil {
		t.Fatalf("docker build without bin/fjord: %v\n%s", err, out)
	}
	d.Run("rmi", "--force", name)
}

// api is a service of a compose file as the host sees it.
func api(port string) *testkit.Fjord { return testkit.Reach("http://localhost:" + port) }

func TestImage(t *testing.T) {
	d := testkit.StartDocker(t)
	name := build(t, d)
	if user := strings.TrimSpace(d.Run("inspect", "--format", "{{.Config.User}}", name)); user != "10001:10001" {
		t.Errorf("runs as %q", user)
	}
	env := d.Run("inspect", "--format", "{{range .Config.Env}}{{println .}}{{end}}", name)
	for _, want := range []string{"FJORD_DEFAULT_IP=0.0.0.0", "FJORD_DEFAULT_METRICS_IP=0.0.0.0", "FJORD_DEFAULT_DIST_MIN_PORT=9000", "FJORD_DEFAULT_DIST_MAX_PORT=9000", "FJORD_DEFAULT_RESOURCES_BASE_PATH=./fishjam_resources"} {
		if !strings.Contains(env, want+"\n") {
			t.Errorf("the image lacks %s", want)
		}
	}
	commands := testkit.Doc(t, "docs/cluster/node-list.md", "Two containers", 4)
	t.Run("FFmpeg", func(t *testing.T) { withFFmpeg(t, d) })
	t.Run("FreshClone", func(t *testing.T) { freshClone(t, d) })
	t.Run("NodesList", func(t *testing.T) { nodesList(t, d, commands[:2]) })
	t.Run("DNS", func(t *testing.T) { dns(t, d, commands[2:]) })
}

// up does what the documentation's command does, with the image that is built
// already: building it from source needs a registry.
func up(t *testing.T, d *testkit.Docker, command string) *testkit.Compose {
	t.Helper()
	file, ok := strings.CutPrefix(command, "docker compose -f ")
	file, build := strings.CutSuffix(file, " up --build")
	if !ok || !build {
		t.Fatalf("this test does not know how to run %s", command)
	}
	return d.Up(t, filepath.Join(testkit.Root(t), file))
}

// used types the documentation's request for a room, and has a call on each node.
func used(t *testing.T, command string, nodes ...*testkit.Fjord) {
	t.Helper()
	if answer := (testkit.Terminal{}).Run(t, command); !strings.Contains(answer, `"fishjam_address":"localhost:`) {
		t.Errorf("%s: %s", command, answer)
	}
	for _, n := range nodes {
		call.Flows(t, nil, n.API, testkit.Token)
	}
}

// drains checks that the engine gives a service time for its calls: ten minutes of
// FJ_DRAIN_TIMEOUT, and some seconds.
func drains(t *testing.T, c *testkit.Compose, service string) {
	t.Helper()
	if seconds, err := strconv.Atoi(c.Inspect(t, service, "{{.Config.StopTimeout}}")); err != nil || seconds <= 600 {
		t.Errorf("%s is killed %d s after SIGTERM (%v)", service, seconds, err)
	}
}

func nodesList(t *testing.T, d *testkit.Docker, commands []string) {
	c := up(t, d, commands[0])
	drains(t, c, "fishjam1")
	drains(t, c, "fishjam2")
	one, two := api("5001"), api("5002")
	testkit.WaitMesh(t, 10*time.Second, one, two)
	connected(t, c, `\[info\] \[libcluster:epmd_cluster\] connected to :f[12]@fishjam[12]`, "fishjam1", "fishjam2")
	testkit.TwoAddresses(t, one, "localhost:5001", "localhost:5002")
	testkit.Within(t, 10*time.Second, "the engine calls it healthy", func() bool {
		return c.Inspect(t, "fishjam1", "{{.State.Health.Status}}") == "healthy"
	})

	// A crash: the others notice, the engine starts it again, it is back.
	before := c.Pid(t, "fishjam2")
	c.Crash(t, "fishjam2")
	testkit.Within(t, 10*time.Second, "the engine has restarted it", func() bool {
		out := c.Inspect(t, "fishjam2", "{{.State.Pid}}")
		return out != "0" && out != fmt.Sprint(before)
	})
	testkit.WaitMesh(t, 10*time.Second, one, two)
	connected(t, c, `(?s)disconnected from :f2@fishjam2: .*connect(ed to|ion from) :f2@fishjam2`, "fishjam1")
	testkit.TwoAddresses(t, two, "localhost:5001", "localhost:5002")

	// Killed by hand and started by hand.
	c.Stop(t, "fishjam1")
	testkit.Deadline(t, 2*time.Second, "the other one notices", func() bool { return two.NodesInCluster() == 1 })
	two.MustPostRoom(t, "")
	c.Start(t, "fishjam1")
	testkit.WaitMesh(t, 10*time.Second, one, two)
	connected(t, c, `(?s)disconnected from :f1@fishjam1: .*connect(ed to|ion from) :f1@fishjam1`, "fishjam2")
	used(t, commands[1], one, two)
}

func dns(t *testing.T, d *testkit.Docker, commands []string) {
	c := up(t, d, commands[0])
	drains(t, c, "app1")
	drains(t, c, "app2")
	one, two := api("4001"), api("4002")
	testkit.WaitMesh(t, 15*time.Second, one, two)
	connected(t, c, `\[info\] \[libcluster:cluster\] connected to :"fishjam@[0-9.]+"`, "app1", "app2")
	testkit.TwoAddresses(t, one, "localhost:4001", "localhost:4002")
	c.Stop(t, "app1")
	testkit.Deadline(t, 2*time.Second, "the other one notices", func() bool { return two.NodesInCluster() == 1 })
	c.Start(t, "app1")
	testkit.WaitMesh(t, 15*time.Second, one, two)
	connected(t, c, `(?s)disconnected from :"fishjam@[0-9.]+": .*connect(ed to|ion from) :"fishjam@[0-9.]+"`, "app2")
	testkit.TwoAddresses(t, one, "localhost:4001", "localhost:4002")
	used(t, commands[1], one, two)
}

// connected waits until one of the services has logged its connection (and
// what else the expression says).
func connected(t *testing.T, c *testkit.Compose, expr string, services ...string) {
	t.Helper()
	re := regexp.MustCompile(expr)
	testkit.Within(t, 5*time.Second, fmt.Sprintf("one of %v logs %s", services, expr), func() bool {
		return slices.ContainsFunc(services, func(s string) bool { return re.MatchString(c.Log(t, s)) })
	})
}

// generateToken types the manual's command that writes fjord.env, and returns the API token.
func generateToken(t *testing.T, dir string) string {
	t.Helper()
	terminal := testkit.Terminal{Dir: dir}
	terminal.Run(t, testkit.Doc(t, "docs/start/install.md", "Without a domain", 3)[0])
	return terminal.Setting(t, "FJ_SERVER_API_TOKEN")
}

// The compose file that the page on operations shows, on this machine's own address.
func TestOneServer(t *testing.T) {
	d := testkit.StartDocker(t)
	text := strings.NewReplacer("image: fjord", "image: "+build(t, d), "192.0.2.1", "127.0.0.1").
		Replace(testkit.Block(t, "docs/start/docker.md", "Without a domain", "yaml"))
	dir := t.TempDir()
	token := generateToken(t, dir)
	file := filepath.Join(dir, "compose.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if policy := d.Up(t, file).Inspect(t, "fjord", "{{.HostConfig.RestartPolicy.Name}}"); policy != "unless-stopped" {
		t.Errorf("with the policy %q, Docker does not start the server after a reboot", policy)
	}
	node := testkit.Reach("http://127.0.0.1:8080").As(token)
	testkit.Within(t, 10*time.Second, "the server answers", node.Up)
	call.Flows(t, nil, node.API, token)
}
