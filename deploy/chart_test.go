package deploy

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"sigs.k8s.io/yaml"
)

type values = map[string]any

const clusterSecret = "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"

// with are values that make a whole release, and more.
func with(more values) values {
	all := values{"apiToken": "secret-token", "cookie": "secret-cookie-of-this-test", "keyBase": "secret-key-of-this-test"}
	maps.Copy(all, more)
	return all
}

// render makes the manifests of a release, by the name of their template.
func render(t *testing.T, v values) (map[string]string, error) {
	t.Helper()
	return renderChart(t, "fjord", v)
}

func renderChart(t *testing.T, chart string, v values, flags ...string) (map[string]string, error) {
	t.Helper()
	var problems strings.Builder
	cmd := helm(t, append([]string{"template", "calls", chart, "--namespace", "media", "--values", yamlFile(t, v)}, flags...)...)
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%w: %s", err, &problems)
	}
	files := map[string]string{}
	for _, document := range strings.Split(string(out), "---\n# Source: ")[1:] {
		name, text, _ := strings.Cut(document, "\n")
		if files[name] != "" {
			files[name] += "---\n"
		}
		files[name] += text
	}
	return files, nil
}

// chartWith returns a copy of the chart in which a file is added or replaced.
func chartWith(t *testing.T, name string, text []byte) string {
	t.Helper()
	chart := filepath.Join(t.TempDir(), "fjord")
	if err := os.CopyFS(chart, os.DirFS("fjord")); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(chart, name), text)
	return chart
}

// withNotes is a template that renders NOTES.txt, which helm template omits.
const withNotes = `notes: {{ include "fjord/templates/NOTES.txt" . | toJson }}`

// release are the objects of a release. A field that Kubernetes doesn't know fails the test;
// objects of the Prometheus Operator are left out.
func release(t *testing.T, v values) []runtime.Object {
	t.Helper()
	files, err := render(t, v)
	if err != nil {
		t.Fatal(err)
	}
	scheme := runtime.NewScheme()
	groups := runtime.NewSchemeBuilder(appsv1.AddToScheme, corev1.AddToScheme, networkingv1.AddToScheme, policyv1.AddToScheme)
	if err := groups.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	decoder := serializer.NewCodecFactory(scheme, serializer.EnableStrict).UniversalDeserializer()
	var objects []runtime.Object
	for name, file := range files {
		for _, document := range regexp.MustCompile(`(?m)^---$`).Split(file, -1) {
			if !strings.Contains(document, "\nkind:") || strings.Contains(document, "monitoring.coreos.com") {
				continue
			}
			object, _, err := decoder.Decode([]byte(document), nil, nil)
			if err != nil {
				t.Fatalf("%s: %v\n%s", name, err, document)
			}
			objects = append(objects, object)
		}
	}
	return objects
}

func find[T runtime.Object](t *testing.T, objects []runtime.Object, ok func(T) bool) T {
	t.Helper()
	for _, o := range objects {
		if found, is := o.(T); is && ok(found) {
			return found
		}
	}
	t.Fatalf("no %T among %d objects", *new(T), len(objects))
	panic("unreachable")
}

func pod(t *testing.T, v values) corev1.PodSpec {
	t.Helper()
	return find(t, release(t, v), func(*appsv1.StatefulSet) bool { return true }).Spec.Template.Spec
}

// TestLint has Helm look at the chart.
func TestLint(t *testing.T) {
	if out, err := helm(t, "lint", "fjord", "--strict", "--namespace", "media", "--values", yamlFile(t, with(nil))).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// variants are releases that differ in as much as possible.
func variants() map[string]values {
	return map[string]values{
		"as it comes":      with(nil),
		"public addresses": with(values{"publicAddresses": values{"node-a": "203.0.113.10"}}),
		"beside Erlang":    with(values{"epmd": true, "hostNetwork": false, "env": values{"FJ_WEBHOOK_ALLOW": "public", "FJ_MAX_ROOMS": 5}}),
		"a cluster secret": {"apiToken": "secret-token", "clusterSecret": clusterSecret, "oldClusterSecret": strings.ToUpper(clusterSecret)},
		"an own secret":    {"existingSecret": "mine", "oldSecrets": true, "drainSeconds": 0},
		"monitoring":       with(values{"serviceMonitor": true, "prometheusRule": true, "grafanaDashboard": true, "monitorLabels": values{"release": "p"}, "networkPolicy": false}),
	}
}

// TestSettings: Fjord takes the variables that pods have, with files where the secrets and
// addresses are mounted.
func TestSettings(t *testing.T) {
	program := os.Getenv("FJORD_BIN")
	if program == "" {
		t.Fatal("FJORD_BIN names no program; make deploy sets it")
	}
	for name, v := range variants() {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			known := map[string]string{"POD_IP": "10.0.0.7", "HOST_IP": "192.0.2.7", "MACHINE": "node-a"}
			command := exec.Command(program, "config")
			for _, e := range pod(t, v).Containers[0].Env {
				value := regexp.MustCompile(`\$\((\w+)\)`).ReplaceAllStringFunc(e.Value, func(s string) string { return known[s[2:len(s)-1]] })
				if strings.HasPrefix(value, "/run/secrets/fjord/") || strings.HasPrefix(value, "/etc/fjord/") {
					content := map[string]string{"ip": "203.0.113.10", "host": "203.0.113.10:8080", "cluster-secret": clusterSecret, "cluster-secret-old": strings.ToUpper(clusterSecret)}[filepath.Base(value)]
					if content == "" {
						content = "the content of " + filepath.Base(value)
					}
					value = filepath.Join(dir, filepath.Base(value))
					if err := os.WriteFile(value, []byte(content+"\n"), 0o600); err != nil {
						t.Fatal(err)
					}
				}
				command.Env = append(command.Env, e.Name+"="+value)
			}
			out, err := command.CombinedOutput()
			if err != nil || strings.Contains(string(out), "warning") || !strings.Contains(string(out), "fjord@10.0.0.7") {
				t.Errorf("%v\n%s", err, out)
			}
			if _, told := v["publicAddresses"]; told && !strings.Contains(string(out), "203.0.113.10:8080") {
				t.Errorf("clients are not sent to the public address:\n%s", out)
			}
		})
	}
}

// TestPods: what the manual asks of pods on Kubernetes.
func TestPods(t *testing.T) {
	objects := release(t, with(values{"publicAddresses": values{"node-a": "203.0.113.10"}}))
	set := find(t, objects, func(*appsv1.StatefulSet) bool { return true })
	spec := set.Spec.Template.Spec
	if !spec.HostNetwork || spec.DNSPolicy != corev1.DNSClusterFirstWithHostNet || *spec.TerminationGracePeriodSeconds != 3630 {
		t.Errorf("%+v", spec)
	}
	nodes := find(t, objects, func(s *corev1.Service) bool { return s.Spec.ClusterIP == corev1.ClusterIPNone })
	if !nodes.Spec.PublishNotReadyAddresses || set.Spec.ServiceName != nodes.Name {
		t.Errorf("%+v", nodes)
	}
	for _, s := range []map[string]string{nodes.Spec.Selector, set.Spec.Selector.MatchLabels} {
		for name, value := range s {
			if set.Spec.Template.Labels[name] != value {
				t.Errorf("%s=%s selects no pod", name, value)
			}
		}
	}
	addresses := find(t, objects, func(*corev1.ConfigMap) bool { return true })
	if addresses.Data["node-a.ip"] != "203.0.113.10" || addresses.Data["node-a.host"] != "203.0.113.10:8080" {
		t.Errorf("%v", addresses.Data)
	}
	if ports := pod(t, with(values{"epmd": true})).Containers[0].Ports; !slices.ContainsFunc(ports, func(p corev1.ContainerPort) bool { return p.ContainerPort == 4369 }) {
		t.Errorf("%v", ports)
	}
}

// TestPersistence: pods keep their rooms and recordings, unless the operator declines.
func TestPersistence(t *testing.T) {
	for i, c := range []struct {
		values values
		claims int
	}{
		{nil, 1},
		{values{"persistence": values{"enabled": false}}, 0},
		{values{"persistence": values{"enabled": true, "storageClass": "fast"}}, 1},
	} {
		spec := find(t, release(t, with(c.values)), func(*appsv1.StatefulSet) bool { return true }).Spec
		temporary := slices.ContainsFunc(spec.Template.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == "files" })
		if len(spec.VolumeClaimTemplates) != c.claims || temporary != (c.claims == 0) || c.claims > 0 && spec.VolumeClaimTemplates[0].Name != "files" {
			t.Errorf("case %d: %+v, emptyDir: %v", i, spec.VolumeClaimTemplates, temporary)
		}
	}
}

// TestRefused: a release that anybody could get into, or with a misspelt value, is none.
func TestRefused(t *testing.T) {
	for want, v := range map[string]values{
		"Set existingClusterSecret, or apiToken":      {},
		"Set existingClusterSecret, or clusterSecret": {"apiToken": "a"},
		"needs both cookie and keyBase":               {"apiToken": "a", "cookie": "c"},
		"clusterSecret":                               {"apiToken": "a", "clusterSecret": "short"},
		"must name the same secret":                   {"existingSecret": "a", "existingClusterSecret": "b"},
		"its key cluster-secret":                      {"existingSecret": "a", "clusterSecret": clusterSecret},
		"would drop cookie and keyBase":               with(values{"existingClusterSecret": "a"}),
		"cookie":                                      with(values{"cookie": "fishjam_cookie"}),
		"replica":                                     with(values{"replica": 3}),
		"maximum":                                     with(values{"ports": values{"api": 80800}}),
	} {
		if _, err := render(t, v); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
}

// TestOperatorObjects: the rules are those of the file, and the labels select them.
func TestOperatorObjects(t *testing.T) {
	files, err := render(t, variants()["monitoring"])
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	for document := range strings.SplitSeq(files["fjord/templates/monitoring.yaml"], "\n---\n") {
		var o struct {
			Kind     string
			Metadata struct{ Labels map[string]string }
			Spec     any
		}
		if err := yaml.Unmarshal([]byte(document), &o); err != nil {
			t.Fatal(err)
		}
		if o.Kind == "ConfigMap" {
			continue
		}
		found++
		if o.Metadata.Labels["release"] != "p" || o.Metadata.Labels["app.kubernetes.io/name"] != "fjord" {
			t.Errorf("%s: %v", o.Kind, o.Metadata.Labels)
		}
		if o.Kind != "PrometheusRule" {
			continue
		}
		rules, err := yaml.Marshal(o.Spec)
		if err != nil {
			t.Fatal(err)
		}
		promtool(t, "check", "rules", yamlFile(t, o.Spec))
		if list := rulesOf(t, rules); len(list) < 4 {
			t.Errorf("%v", list)
		}
	}
	if found != 2 {
		t.Errorf("%d objects", found)
	}
}
