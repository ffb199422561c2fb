package deploy

import (
	"strings"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"
)

// TestHTTPSWarnings: values that install, but give clients no valid certificate, get one warning each.
func TestHTTPSWarnings(t *testing.T) {
	const (
		domain     = "env: {FJ_DOMAIN: $(MACHINE).example.com}\n"
		shared     = "env: {FJ_DOMAIN: call.example.com}\n"
		port       = "ports: {api: 443}\nhostNetwork: false\n"
		persistent = "persistence: {enabled: true}\n"
		secret     = "tls: {secretName: t}\n"
	)
	chart := chartWith(t, "templates/notes.yaml", []byte(withNotes))
	for text, want := range map[string]string{
		domain + port + persistent:                 "",
		domain + persistent:                        "ports.api: 443",
		domain + port:                              "persistence.enabled",
		shared + port + persistent:                 "its own FJ_DOMAIN",
		shared + port + persistent + "replicas: 1": "",
		domain + secret:                            "",
		secret:                                     "publicHosts",
		secret + "publicHosts: {a: a.example.com}": "",
	} {
		files, err := renderChart(t, chart, file(t, text))
		if err != nil {
			t.Fatal(err)
		}
		warnings := strings.Split(files["fjord/templates/notes.yaml"], "WARNING")[1:]
		if len(warnings) != min(len(want), 1) || !strings.Contains(strings.Join(warnings, ""), want) {
			t.Errorf("%s: %q, want %q", text, warnings, want)
		}
	}
}

// Kubernetes refuses an Ingress host with capital letters.
func TestIngressHostIsLowerCase(t *testing.T) {
	objects := release(t, file(t, "{spanning: {enabled: true, host: Media.Example.com}, ingress: {enabled: true}}"))
	if host := find(t, objects, func(*networkingv1.Ingress) bool { return true }).Spec.Rules[0].Host; host != "media.example.com" {
		t.Error(host)
	}
}
