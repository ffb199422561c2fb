//go:build e2e

package kubernetes

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// Host names outside of the cluster. node-N.example.com is machine N, and the Ingress has all others.
const (
	serviceHost = "service.example.com"
	ingressHost = "media.example.com"
)

// cluster runs the objects of a release on machines in network namespaces. The test plays
// kube-proxy and the ingress controller.
type cluster struct {
	t       *testing.T
	objects map[string]object
	spec    podSpec
	pods    []*pod
	clients *testkit.Host
	client  *http.Client // of the clients and the backend
	ingress string       // address of the ingress controller
	turn    atomic.Int64 // of the pods behind a Service
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// startCluster starts the pods, and waits until they are ready and connected. The secret "tls" exists.
func startCluster(t *testing.T, namespace, manifests string) *cluster {
	t.Helper()
	testkit.NeedTools(t, "unshare", "mount", "sysctl")
	lab := testkit.NewLab(t)
	c := &cluster{t: t, objects: parse(t, manifests), clients: lab.AddHost("10.77.0.9/24")}
	set := c.objects["StatefulSet/fjord"].Spec
	c.spec = set.Template.Spec
	transport := &http.Transport{DialContext: c.dial, DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: c.addCertificate()}}
	c.client = &http.Client{Transport: transport, Timeout: 30 * time.Second}

	// The guide asks for a name, and the names below it, that lead to the ingress controller.
	records := []string{"--local=/cluster.local/", "--local=/" + ingressHost + "/", "--address=/" + ingressHost + "/" + c.clients.Addr()}
	for i := range set.Replicas {
		p := &pod{cluster: c, name: fmt.Sprint("fjord-", i), node: fmt.Sprint("node-", i+1), machine: lab.AddHost(fmt.Sprintf("10.77.0.%d/24", i+1))}
		if p.network = p.machine; !c.spec.HostNetwork {
			c.addPodNetwork(lab, p, i+1, set.Replicas)
		}
		p.network.SetResolver(c.clients.Addr())
		c.pods = append(c.pods, p)
		records = append(records, fmt.Sprintf("--host-record=%s.%s.svc.cluster.local,%s", set.ServiceName, namespace, p.network.Addr()))
	}
	if !c.objects["Service/"+set.ServiceName].Spec.PublishNotReadyAddresses {
		t.Fatal("DNS would not list the pods before they are ready")
	}
	testkit.StartDNS(t, c.clients, records...)
	for _, p := range c.pods {
		p.start()
	}
	c.waitReady()
	if ingress, ok := c.objects["Ingress/fjord"]; ok {
		c.startIngress(ingress)
	}
	return c
}

func (c *cluster) addCertificate() *x509.CertPool {
	dir, data := c.t.TempDir(), map[string]string{}
	trust := testkit.WriteCertificate(c.t, filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key"), 1, "*.example.com", "*."+ingressHost)
	for _, key := range []string{"tls.crt", "tls.key"} {
		content, err := os.ReadFile(filepath.Join(dir, key))
		c.must(err)
		data[key] = base64.StdEncoding.EncodeToString(content)
	}
	c.objects["Secret/tls"] = object{Data: data}
	return trust
}

// addPodNetwork puts a pod behind machine n. Other pods can reach it, but clients only its host ports.
func (c *cluster) addPodNetwork(lab *testkit.Lab, p *pod, n, machines int) {
	p.network = lab.AddInside(p.machine, fmt.Sprintf("10.244.%d.1/24", n), fmt.Sprintf("10.244.%d.2/24", n))
	p.machine.Nft("insert rule ip filter forward ip daddr 10.244.0.0/16 accept\ninsert rule ip nat post ip daddr 10.244.0.0/16 accept\n")
	for other := 1; other <= machines; other++ {
		if other != n {
			p.machine.Run("ip", "route", "add", fmt.Sprintf("10.244.%d.0/24", other), "via", fmt.Sprint("10.77.0.", other))
		}
	}
	for _, port := range p.container().Ports {
		if port.HostPort != 0 {
			p.machine.Nft(fmt.Sprintf("add rule ip nat pre ip daddr %s %s dport %d dnat to %s:%d\n",
				p.machine.Addr(), strings.ToLower(cmp.Or(port.Protocol, "tcp")), port.HostPort, p.network.Addr(), port.ContainerPort))
		}
	}
}

func (c *cluster) waitReady() {
	c.t.Helper()
	for _, p := range c.pods {
		p.waitReady()
		testkit.Within(c.t, 10*time.Second, p.name+" is connected to all pods", func() bool {
			_, body := p.get("/health", apiToken)
			return strings.Contains(body, fmt.Sprintf(`"nodesInCluster":%d`, len(c.pods)))
		})
	}
}

// dial connects a client.
func (c *cluster) dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	for _, p := range c.pods {
		if host == p.node+".example.com" || host == p.machine.Addr() {
			return c.clients.Dial(ctx, network, net.JoinHostPort(p.machine.Addr(), port))
		}
	}
	switch {
	case host == serviceHost:
		return c.dialService(ctx, "fjord", port)
	case strings.HasSuffix(host, ingressHost) && port == "443":
		return c.clients.Dial(ctx, network, c.ingress)
	}
	return nil, fmt.Errorf("clients cannot reach %s", address)
}

// dialService connects to the next pod of a Service. port is a number or a name.
func (c *cluster) dialService(ctx context.Context, name, port string) (net.Conn, error) {
	service, first := c.objects["Service/"+name].Spec, int(c.turn.Add(1))
	for _, sp := range service.Ports {
		for i := range c.pods {
			p := c.pods[(first+i)%len(c.pods)]
			only, one := service.Selector["statefulset.kubernetes.io/pod-name"]
			if (sp.Name == port || strconv.Itoa(sp.Port) == port) && (!one || only == p.name) && (service.PublishNotReadyAddresses || p.ready()) {
				return p.machine.Dial(ctx, "tcp", net.JoinHostPort(p.network.Addr(), p.port(sp.TargetPort)))
			}
		}
	}
	return nil, fmt.Errorf("the Service %s has no ready pod at port %s", name, port)
}

func (c *cluster) startIngress(ingress object) {
	routes := http.NewServeMux()
	for _, rule := range ingress.Spec.Rules {
		backend := rule.HTTP.Paths[0].Backend.Service
		routes.Handle(rule.Host+"/", &httputil.ReverseProxy{
			Rewrite: func(r *httputil.ProxyRequest) {
				r.Out.URL.Scheme, r.Out.URL.Host = "http", backend.Name
				r.SetXForwarded()
			},
			Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				return c.dialService(ctx, backend.Name, backend.Port.Name)
			}},
		})
	}
	secret := c.data("Secret", ingress.Spec.TLS[0].SecretName)
	certificate, err := tls.X509KeyPair([]byte(secret["tls.crt"]), []byte(secret["tls.key"]))
	c.must(err)
	c.ingress = c.clients.Addr() + ":443"
	listener, err := c.clients.Listen("tcp", c.ingress)
	c.must(err)
	server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: routes}, TLS: &tls.Config{Certificates: []tls.Certificate{certificate}}}
	server.StartTLS()
	c.t.Cleanup(server.Close)
}
