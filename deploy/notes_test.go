package deploy

import (
	"slices"
	"strings"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"
)

// TestHTTPSWarnings: values that install, but give clients no valid certificate, get a warning.
func TestHTTPSWarnings(t *testing.T) {
	const (
		domain    = "env: {FJ_DOMAIN: $(MACHINE).example.com}\n"
		shared    = "env: {FJ_DOMAIN: call.example.com}\n"
		port      = "ports: {api: 443}\nhostNetwork: false\n"
		transient = "persistence: {enabled: false}\n"
		secret    = "tls: {secretName: t}\n"
		named     = "spanning: {host: call.example.com}\n"
	)
	for text, want := range map[string][]string{
		named + domain + port:                              nil,
		named + domain:                                     {"ports.api: 443"},
		named + domain + port + transient:                  {"no claim", "persistence.enabled"},
		named + shared + port:                              nil,
		shared + port + "spanning: {enabled: false}":       {"404", "its own FJ_DOMAIN"},
		shared + port + "replicas: 1":                      nil,
		named + domain + secret:                            nil,
		secret:                                             {"publicHosts", "spanning.host"},
		named + secret + "publicHosts: {a: a.example.com}": nil,
	} {
		expectWarnings(t, "clusterSecret: "+clusterSecret+"\n"+text, want...)
	}
}

// TestWarningsOfEarlierValues: the notes say how a release without a cluster secret differs from the README's cluster.
func TestWarningsOfEarlierValues(t *testing.T) {
	const (
		https     = "tls: {secretName: t}\npublicHosts: {a: a.example.com}\n"
		transient = "persistence: {enabled: false}\n"
	)
	expectWarnings(t, https, "404", "without TLS")
	expectWarnings(t, https+transient, "404", "without TLS", "Replacing a pod ends its rooms")
	expectWarnings(t, https+transient+"spanning: {enabled: true, host: a.example.com}", "without TLS", "only while one pod runs")
	expectWarnings(t, https+transient+"replicas: 1", "Recordings")
	expectWarnings(t, https+"persistence: {enabled: true}\nenv: {FJ_ROOM_ROUTING: transparent, FJ_DIST_TLS_CERT: /cert}")
}

// Helm reports success for an image that does not exist, so the notes name the image and the command that waits for it.
func TestNotesNameTheImage(t *testing.T) {
	files, err := renderChart(t, chartWith(t, "templates/notes.yaml", []byte(withNotes)), with(nil))
	if err != nil {
		t.Fatal(err)
	}

	for _, want := range []string{"all pods run fjord:dev,", "kubectl rollout status -n media statefulset/calls-fjord"} {
		if notes := files["fjord/templates/notes.yaml"]; !strings.Contains(notes, want) {
			t.Errorf("the notes lack %q: %s", want, notes)
		}
	}
}

// expectWarnings takes a part of each warning in the notes, in order.
func expectWarnings(t *testing.T, text string, want ...string) {
	t.Helper()
	files, err := renderChart(t, chartWith(t, "templates/notes.yaml", []byte(withNotes)), file(t, text))
	if err != nil {
		t.Fatal(err)
	}
	if warnings := strings.Split(files["fjord/templates/notes.yaml"], "WARNING")[1:]; !slices.EqualFunc(warnings, want, strings.Contains) {
		t.Errorf("%s: %q, want %q", text, warnings, want)
	}
}

// Kubernetes refuses an Ingress host with capital letters.
func TestIngressHostIsLowerCase(t *testing.T) {
	objects := release(t, file(t, "{spanning: {enabled: true, host: Media.Example.com}, ingress: {enabled: true}}"))
	if host := find(t, objects, func(*networkingv1.Ingress) bool { return true }).Spec.Rules[0].Host; host != "media.example.com" {
		t.Error(host)
	}
}

// URLs contain tokens.
func TestIngressHasNoAccessLog(t *testing.T) {
	objects := release(t, file(t, "ingress: {enabled: true, podDomain: example.com, annotations: {a: b}}"))
	annotations := find(t, objects, func(*networkingv1.Ingress) bool { return true }).Annotations
	if annotations["nginx.ingress.kubernetes.io/enable-access-log"] != "false" {
		t.Error(annotations)
	}
}
