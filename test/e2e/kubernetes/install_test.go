//go:build e2e

package kubernetes

import (
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/fjord-media/fjord/internal/testkit"
)

// guide has the manual's commands that install the chart, for the root of the repository and the example file as it is.
type guide struct{ tag, push, secret, helm, check string }

func installGuide(t *testing.T) guide {
	t.Helper()
	commands := testkit.Doc(t, "docs/operate/kubernetes.md", "Install", 5)
	return guide{commands[0], commands[1], commands[2], withExampleValues(commands[3]), commands[4]}
}

func withExampleValues(command string) string {
	return strings.Replace(command, "my-values.yaml", "deploy/example-values.yaml", 1)
}

// installed returns the objects that the manual's commands create. The secret gets the tests' API token.
func installed(t *testing.T) string {
	t.Helper()
	commands := installGuide(t)
	terminal := testkit.Terminal{Dir: testkit.Root(t)}
	arguments, ok := strings.CutPrefix(commands.secret, "kubectl create secret generic ")
	if !ok {
		t.Fatalf("this test cannot run %s", commands.secret)
	}
	words := strings.Fields(terminal.Run(t, "echo "+arguments))
	var pairs []string
	for _, word := range words[1:] {
		key, value, _ := strings.Cut(strings.TrimPrefix(word, "--from-literal="), "=")
		if key == "api-token" {
			value = apiToken
		}
		pairs = append(pairs, key, value)
	}
	return terminal.Run(t, strings.Replace(commands.helm, "helm upgrade --install", tool(t, "helm", "deps")+" template", 1)) + secret(words[0], pairs...)
}

// TestPodsRunThePushedImage: Helm would report success for any other name too.
func TestPodsRunThePushedImage(t *testing.T) {
	t.Parallel()
	commands := installGuide(t)
	tagged, _ := strings.CutPrefix(commands.tag, "docker tag fjord ")
	pushed, _ := strings.CutPrefix(commands.push, "docker push ")
	rendered := parse(t, installed(t))["StatefulSet/fjord"].Spec.Template.Spec.Containers[0].Image

	if tagged != pushed || pushed != rendered {
		t.Errorf("the guide tags %q and pushes %q, but the pods pull %q", tagged, pushed, rendered)
	}
}

// TestDocumentedInstallation: every pod serves every room, and the links outlast all pods and the removal of one.
func TestDocumentedInstallation(t *testing.T) {
	t.Parallel()
	c := startCluster(t, "default", installed(t))
	invitations := c.invite("https://"+ingressHost, 6)
	c.everyPodServes(invitations)
	c.servesTheApplication()
	c.pods[0].exec(strings.TrimPrefix(installGuide(t).check, "kubectl exec fjord-0 -- "))
	c.checkInPod()
	for _, p := range slices.Backward(c.pods) {
		c.replace(syscall.SIGTERM, p)
	}
	c.everyPodServes(invitations)
	c.replace(syscall.SIGKILL, c.pods...)
	c.everyPodServes(invitations)

	// The other two commands need an API server.
	removed := c.pods[2]
	drain, ok := strings.CutPrefix(testkit.Doc(t, "docs/operate/kubernetes.md", "Upgrades and scaling", 5)[2], "kubectl exec "+removed.name+" -- ")
	if !ok {
		t.Fatalf("the manual does not remove %s", removed.name)
	}
	removed.exec(drain)
	if !removed.live() {
		t.Error("the kubelet would restart the removed pod")
	}
	removed.Signal(t, syscall.SIGTERM)
	removed.WaitExit(t, time.Minute)
	c.pods = c.pods[:2]
	c.everyPodServes(invitations)
	c.checkInPod()
}

// TestConversion: a release with a cookie and a key keeps its links when it gets a cluster secret.
func TestConversion(t *testing.T) {
	t.Parallel()
	const earlier = "existingSecret: mine\npersistence: {enabled: true}\ndrainSeconds: 0\n"
	own := secret("mine", "api-token", apiToken, "cookie", rand.Text(), "key-base", rand.Text(), "cluster-secret", rand.Text()+rand.Text())
	c := startCluster(t, "media", render(t, "media", earlier)+own)
	invitations := c.invite("http://"+serviceHost+":8080", 4)
	c.objects = parse(t, render(t, "media", earlier+"existingClusterSecret: mine\n")+own)
	c.spec = c.objects["StatefulSet/fjord"].Spec.Template.Spec
	c.replace(syscall.SIGTERM, c.pods...)
	c.everyPodServes(invitations)
	c.checkInPod()
}

// servesTheApplication checks what the chart's defaults lack: the application's origin, join tokens and components.
func (c *cluster) servesTheApplication() {
	c.t.Helper()
	api := "https://" + ingressHost
	for origin, want := range map[string]int{"https://app.example.com": http.StatusSwitchingProtocols, "https://other.example.com": http.StatusForbidden} {
		options := &websocket.DialOptions{HTTPClient: c.client, HTTPHeader: http.Header{"Origin": {origin}}}
		conn, response, err := websocket.Dial(c.t.Context(), api+"/socket/peer/websocket", options)
		if err == nil {
			_ = conn.CloseNow()
		}
		if response == nil || response.StatusCode != want {
			c.t.Errorf("a page of %s does not get %d: %v", origin, want, err)
		}
	}

	c.pods[0].exec("/fjord token streamed alice")

	var created any
	c.post(api+"/room", `{"roomId":"streamed","videoCodec":"h264"}`, &created)
	c.post(api+"/room/streamed/component", `{"type":"hls"}`, &created)
	request(c.client, http.MethodDelete, api+"/room/streamed", apiToken, "")
}

// invite creates rooms through api, and returns their invitations by the room's id.
func (c *cluster) invite(api string, rooms int) map[string]string {
	scheme, _, _ := strings.Cut(api, "://")
	invitations := map[string]string{}
	for range rooms {
		var created struct {
			Address string `json:"fishjam_address"`
			Room    struct{ ID string }
			URL     string
		}
		c.post(api+"/room", "{}", &created)
		c.post(scheme+"://"+created.Address+"/room/"+created.Room.ID+"/invitation", "{}", &created)
		_, invitations[created.Room.ID], _ = strings.Cut(created.URL, "#")
	}
	return invitations
}

// everyPodServes adds a peer to each room, and follows its invitation, at each pod. It retries nothing.
func (c *cluster) everyPodServes(invitations map[string]string) {
	c.t.Helper()
	for _, p := range c.pods {
		api := p.url(p.container().ReadinessProbe)
		for room, invitation := range invitations {
			if status, body := request(p.client(), http.MethodPost, api+"/room/"+room+"/peer", apiToken, `{"type":"webrtc"}`); status != http.StatusCreated {
				c.t.Errorf("adding a peer at %s: %d %s", p.name, status, body)
			}
			link, err := json.Marshal(map[string]string{"invitation": invitation})
			c.must(err)
			if status, body := request(p.client(), http.MethodPost, api+"/call/join", "", string(link)); status != http.StatusCreated {
				c.t.Errorf("a link at %s: %d %s", p.name, status, body)
			}
		}
	}
}

// replace ends pods together, and starts them with nothing but their claims.
func (c *cluster) replace(signal syscall.Signal, pods ...*pod) {
	c.t.Helper()
	for _, p := range pods {
		p.Signal(c.t, signal)
	}
	for _, p := range pods {
		p.WaitExit(c.t, time.Minute)
	}
	for _, p := range pods {
		kept := map[string]string{}
		for _, claim := range c.objects["StatefulSet/fjord"].Spec.VolumeClaimTemplates {
			kept[claim.Metadata.Name] = p.volume(claim.Metadata.Name)
		}
		p.startWith(kept)
	}
	c.waitReady()
}

// exec runs a command in the pod, as kubectl exec does. It must succeed.
func (p *pod) exec(command string) {
	t := p.cluster.t
	t.Helper()
	var env []string
	for name, value := range p.env() {
		env = append(env, name+"="+value)
	}
	user := strconv.Itoa(p.cluster.spec.SecurityContext.RunAsUser)
	args := append([]string{"--target", strconv.Itoa(p.Pid), "--mount", "--net", "--root", "--wd", "--setuid", user}, strings.Fields(command)...)
	process := testkit.Start(t, testkit.Command{Name: command, Path: "nsenter", Args: args, Env: env})
	if code := process.WaitExit(t, time.Minute); code != 0 {
		t.Errorf("%s: status %d\n%s", command, code, process.Log())
	}
}

// checkInPod runs the check of the chart's notes, and checks that the pods use TLS.
func (c *cluster) checkInPod() {
	c.t.Helper()
	p := c.pods[0]
	p.exec(fmt.Sprint("/fjord check --peers --expect=", len(c.pods)))
	conn, err := c.clients.Dial(c.t.Context(), "tcp", net.JoinHostPort(p.network.Addr(), p.port("distribution")))
	c.must(err)
	defer conn.Close()
	c.must(conn.SetDeadline(time.Now().Add(time.Minute)))
	var untrusted *tls.CertificateVerificationError
	if err := tls.Client(conn, &tls.Config{ServerName: p.name}).Handshake(); !errors.As(err, &untrusted) {
		c.t.Errorf("the distribution port presents no certificate of the cluster's own CA: %v", err)
	}
}
