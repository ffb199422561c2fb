//go:build e2e

package kubernetes

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// controlPlane is etcd, an API server and its controllers on the loopback of a network namespace.
// The StatefulSet controller creates pods, which stay pending.
type controlPlane struct {
	host *testkit.Host
	env  []string
}

const kubeconfig = `
apiVersion: v1
kind: Config
current-context: test
clusters: [{name: test, cluster: {server: "https://127.0.0.1:6443", certificate-authority: %q}}]
users: [{name: test, user: {token: admin}}]
contexts: [{name: test, context: {cluster: test, user: test}}]
`

// operatorResource stands in for a resource definition of the Prometheus Operator.
const operatorResource = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[1]s.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  scope: Namespaced
  names: {plural: %[1]s, kind: %[2]s}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
`

func startControlPlane(t *testing.T) *controlPlane {
	t.Helper()
	host, dir := testkit.NewLab(t).AddHost("192.0.2.1/24"), t.TempDir()
	cert, key := filepath.Join(dir, "cert"), filepath.Join(dir, "key")
	testkit.WriteCertificate(t, cert, key, 1)
	config := tempFile(t, fmt.Sprintf(kubeconfig, cert))
	path := filepath.Dir(tool(t, "helm", "soak-kubernetes")) + ":" + filepath.Dir(tool(t, "kubectl", "soak-kubernetes"))
	plane := &controlPlane{host: host, env: []string{"HOME=" + dir, "KUBECONFIG=" + config, "PATH=" + path}}
	start := func(program string, args ...string) *testkit.Process {
		return testkit.Start(t, testkit.Command{Name: program, Path: tool(t, program, "soak-kubernetes"), Args: args, Host: host})
	}
	etcd := start("etcd", "--data-dir=data", "--listen-client-urls=http://127.0.0.1:2379", "--advertise-client-urls=http://127.0.0.1:2379")
	server := start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--bind-address=127.0.0.1", "--advertise-address=192.0.2.1",
		"--tls-cert-file="+cert, "--tls-private-key-file="+key, "--token-auth-file="+tempFile(t, "admin,admin,1,system:masters\n"),
		"--service-account-issuer=test", "--service-account-key-file="+cert, "--service-account-signing-key-file="+key,
		"--service-cluster-ip-range=10.96.0.0/16", "--endpoint-reconciler-type=none")
	testkit.Within(t, time.Minute, "the API server is ready", func() bool {
		if etcd.Exited() || server.Exited() {
			t.Fatal("etcd or the API server has exited")
		}
		_, err := plane.try(t, "kubectl get --raw /readyz")
		return err == nil
	})
	start("kube-controller-manager", "--kubeconfig="+config, "--leader-elect=false", "--secure-port=0",
		"--controllers=statefulset-controller,garbage-collector-controller,serviceaccount-controller,persistentvolumeclaim-protection-controller")
	for plural, kind := range map[string]string{"servicemonitors": "ServiceMonitor", "prometheusrules": "PrometheusRule"} {
		plane.run(t, "kubectl create -f "+tempFile(t, fmt.Sprintf(operatorResource, plural, kind)))
	}
	return plane
}

// try runs a command line in the repository's root.
func (p *controlPlane) try(t *testing.T, line string) (string, error) {
	args := append([]string{"-i", "-C", testkit.Root(t)}, p.env...)
	return p.host.Try("env", append(args, "/bin/sh", "-c", line)...)
}

func (p *controlPlane) run(t *testing.T, line string) string {
	t.Helper()
	out, err := p.try(t, line)
	if err != nil || strings.Contains(out, "Warning:") {
		t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return out
}

// installation is the release "fjord" in a namespace of its own.
type installation struct {
	*controlPlane
	t         *testing.T
	namespace string
}

func (p *controlPlane) namespace(t *testing.T, name string) installation {
	p.run(t, "kubectl create namespace "+name)
	return installation{p, t, name}
}

func (i installation) kubectl(args string) string {
	i.t.Helper()
	return i.run(i.t, "kubectl -n "+i.namespace+" "+args)
}

func (i installation) helm(chart, values string, flags ...string) string {
	return fmt.Sprintf("helm upgrade --install fjord %s -n %s -f %s %s", chart, i.namespace, tempFile(i.t, values), strings.Join(flags, " "))
}

// apply installs or upgrades, and returns the revision of the pod template once the controller has
// created all pods. Kubernetes restarts pods exactly when that revision changes.
func (i installation) apply(chart, values string, flags ...string) (revision string) {
	i.t.Helper()
	i.run(i.t, i.helm(chart, values, flags...))
	testkit.Within(i.t, 30*time.Second, "the controller has created the pods", func() bool {
		state := strings.Fields(i.kubectl("get statefulset fjord -o jsonpath='{.metadata.generation} {.status.observedGeneration} {.spec.replicas} {.status.replicas} {.status.updateRevision}'"))
		if len(state) < 5 {
			return false
		}
		revision = state[4]
		return state[0] == state[1] && state[2] == state[3]
	})
	return revision
}

// stored returns the objects as the API server has them, with its defaults.
func (i installation) stored() string {
	return i.kubectl("get statefulsets,services,secrets,configmaps,ingresses -o json")
}

//fjord:soak needs a Kubernetes API server
func TestAPIServer(t *testing.T) {
	plane, current := startControlPlane(t), chart(t)

	t.Run("the manual", func(t *testing.T) {
		install := installGuide(t)
		upgrades := testkit.Doc(t, "docs/operate/kubernetes.md", "Upgrades and scaling", 5)
		plane.run(t, install.secret)

		// No pod starts here, which the commands must report. After a correction, the first can be repeated.
		for range 2 {
			out, err := plane.try(t, install.helm+" --timeout=2s")
			if err == nil || !strings.Contains(out, "not ready") {
				t.Fatalf("%s: %v\n%s", install.helm, err, out)
			}
		}
		plane.run(t, strings.TrimSuffix(install.helm, " --wait"))
		plane.run(t, withExampleValues(upgrades[0]))
		out, err := plane.try(t, upgrades[1]+" --timeout=2s")
		if err == nil || !strings.Contains(out, "Waiting for") {
			t.Errorf("%s: %v\n%s", upgrades[1], err, out)
		}

		i := installation{plane, t, "default"}
		last := i.apply(current, "", "--reuse-values")
		i.kubectl(`patch secret fjord -p '{"stringData":{"api-token":"new"}}'`)
		if i.apply(current, "", "--reuse-values") == last {
			t.Error("a change of existingSecret restarts no pod")
		}

		// The suite "image" runs the restore's containers. Here the API server accepts them, and Helm brings the pods back.
		restore := testkit.Doc(t, "docs/operate/state.md", "On Kubernetes", 2)[1]
		restore = strings.NewReplacer("--rm --stdin", "--dry-run=server", " --wait", "", "fjord-backup.db", tempFile(t, "a copy")).Replace(restore)
		const claims = "get pvc -o jsonpath='{.items[*].metadata.uid}'"
		before := i.kubectl(claims)
		plane.run(t, withExampleValues(restore))
		i.apply(current, "", "--reuse-values")
		if i.kubectl(claims) != before {
			t.Error("the restore has replaced a claim")
		}

		scaling := upgrades[2:]
		if notes := plane.run(t, scaling[1]); !strings.Contains(notes, "lowers replicas from 3") {
			t.Errorf("the notes have no warning: %s", notes)
		}
		plane.run(t, scaling[2])
		for _, heading := range []string{"HTTPS", "Spanning rooms", "Secrets and files"} {
			plane.namespace(t, strings.ToLower(heading[:5])).apply(current, secrets+testkit.Block(t, "docs/operate/kubernetes.md", heading, "yaml"))
		}
	})

	t.Run("all options", func(t *testing.T) {
		plane.namespace(t, "2024").apply(current, secrets+`
hostNetwork: false
epmd: true
ports: {api: 443}
tls: {secretName: "1"}
spanning: {enabled: true, host: "media.example.com:8443"}
service: {type: LoadBalancer, annotations: {a: 1}}
ingress: {enabled: true, className: nginx, podDomain: example.com, tlsSecretName: "2", annotations: {b: true}}
publicAddresses: {"1": "2001:db8::1"}
persistence: {existingClaim: "3"}
podAnnotations: {prometheus.io/port: 9568}
nodeSelector: {media: true}
serviceMonitor: true
prometheusRule: true
grafanaDashboard: true
drainSeconds: 86400
env: {FJ_HOST: a.example.com, FJ_COMPONENTS_USED: sip hls, FJ_WEBRTC_TURN_TCP_PORT: 3478, FJ_WEBRTC_TURN_TLS_PORT: 443, FJ_MAX_ROOMS: 1000000}
`)
	})

	t.Run("restarts", func(t *testing.T) {
		i := plane.namespace(t, "restarts")
		last := i.apply(current, secrets+"publicAddresses: {a: 192.0.2.1, b: 192.0.2.2}\nspanning: {enabled: true}\ningress: {podDomain: example.com}")
		for _, step := range []struct {
			set      string
			restarts bool
		}{
			{"replicas=3,publicAddresses.c=192.0.2.3", false},
			{"replicas=2,publicAddresses.c=null", false},
			{"publicAddresses.c=192.0.2.4", true},
			{"publicAddresses.a=192.0.2.5", true},
			{"apiToken=new,oldApiToken=" + apiToken, true},
			{"oldApiToken=", true},
			{"prometheusRule=true", false},
		} {
			const uids = "get pod fjord-0 fjord-1 -o jsonpath='{.items[*].metadata.uid}' --ignore-not-found"
			before := i.kubectl(uids)
			revision := i.apply(current, "", "--reuse-values --set "+step.set)
			if restarts := revision != last; restarts != step.restarts {
				t.Errorf("%s: restarts pods: %t", step.set, restarts)
			}
			if strings.HasPrefix(step.set, "replicas") && i.kubectl(uids) != before {
				t.Errorf("%s replaced a pod", step.set)
			}
			last = revision
		}
		if keys := i.kubectl("get secret fjord -o jsonpath='{.data}'"); strings.Contains(keys, "-old") {
			t.Errorf("the old token is still stored: %s", keys)
		}
	})

	released := t.TempDir()
	unpack := exec.Command("sh", "-c", `git archive "$0" deploy/fjord | tar -x -C "$1"`, testkit.Release, released)
	unpack.Dir = testkit.Root(t)
	if out, err := unpack.CombinedOutput(); err != nil {
		t.Fatalf("the upgrade tests need a clone that has commit %s: %v\n%s", testkit.Release, err, out)
	}
	released = filepath.Join(released, "deploy", "fjord")

	// Helm 4 applies on the server by default, and Helm 3 on the client.
	for name, flags := range map[string][2]string{
		"server-side": {"", ""}, "client-side": {"--server-side=false", ""}, "reuse-values": {"", "--reuse-values"},
	} {
		t.Run("upgrade "+name, func(t *testing.T) {
			i := plane.namespace(t, name)
			values := "apiToken: first\ncookie: c\nkeyBase: the-key-of-this-test\nhostNetwork: false\ndrainSeconds: 0\nprometheusRule: true\n" +
				"publicAddresses: {node-1: 10.77.0.1, node-2: 10.77.0.2}\nenv: {FJ_COMPONENTS_USED: recording}\n"
			i.apply(released, values, flags[0])
			i.apply(current, values, flags[1], "--set apiToken="+apiToken)
			startCluster(t, name, i.stored()).meet("http://" + serviceHost + ":8080")

			// Claims are immutable. The error must have the command that helps.
			values += "persistence: {enabled: true}\n"
			out, err := plane.try(t, i.helm(current, values))
			_, advice, _ := strings.Cut(out, "Start with: ")
			if err == nil || advice == "" {
				t.Fatalf("adding claims: %v\n%s", err, out)
			}
			plane.run(t, advice)
			i.run(t, i.helm(current, values))
			for _, pod := range []string{"fjord-0", "fjord-1"} {
				i.kubectl("delete pod --ignore-not-found " + pod)
				testkit.Within(t, 30*time.Second, pod+" returns with a claim", func() bool {
					return strings.Contains(i.kubectl("get pod --ignore-not-found -o json "+pod), `"files-`+pod+`"`)
				})
			}
		})
	}
}
