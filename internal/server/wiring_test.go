package server

import (
	"crypto/tls"
	"errors"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/internal/base/logx"
	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/config"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/server/diagnostics"
	"github.com/fjord-media/fjord/internal/server/domain"
	"github.com/fjord-media/fjord/internal/server/recordings"
	"github.com/fjord-media/fjord/internal/testkit"
)

func configFrom(t *testing.T, parts ...map[string]string) config.Config {
	t.Helper()
	env := map[string]string{"FJ_RESOURCES_BASE_PATH": t.TempDir()}
	for _, part := range parts {
		maps.Copy(env, part)
	}
	sys := config.Env(env)
	sys.ReadFile = config.OS().ReadFile
	cfg, _, err := config.Load(sys, nil)
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

// certificateIn writes one with a serial number, and returns the two variables with a prefix that name it.
func certificateIn(t *testing.T, prefix string, serial int64) map[string]string {
	t.Helper()
	cert, key := filepath.Join(t.TempDir(), "cert.pem"), filepath.Join(t.TempDir(), "key.pem")
	testkit.WriteCertificate(t, cert, key, serial)
	return map[string]string{prefix + "_CERT_PATH": cert, prefix + "_KEY_PATH": key}
}

func sipOverTLS() map[string]string {
	return map[string]string{"FJ_COMPONENTS_USED": "sip", "FJ_SIP_IP": "127.0.0.1", "FJ_SIP_DIAL_IN": "true", "FJ_SIP_TLS_PORT": "5061"}
}

func TestCertificateOfSIP(t *testing.T) {
	log, https, own := slog.New(slog.DiscardHandler), certificateIn(t, "FJ_SSL", 1), certificateIn(t, "FJ_SIP_TLS", 2)
	managed := publicName{certificate: &domain.Manager{}}
	for _, c := range []struct {
		what   string
		f      *frontend
		serial int64
	}{
		{"that of HTTPS", &frontend{cfg: configFrom(t, sipOverTLS(), https)}, 1},
		{"its own beside that of HTTPS", &frontend{cfg: configFrom(t, sipOverTLS(), https, own)}, 2},
		{"its own beside that of the domain", &frontend{cfg: configFrom(t, sipOverTLS(), own), domain: managed}, 2},
	} {
		settings, err := c.f.sipCertificate(log)
		if err != nil {
			t.Fatalf("%s: %v", c.what, err)
		}
		pair, err := settings.GetCertificate(&tls.ClientHelloInfo{})
		if err != nil || pair == nil || pair.Leaf.SerialNumber.Int64() != c.serial {
			t.Errorf("SIP does not use %s: %v", c.what, err)
		}
	}
	settings, err := (&frontend{domain: managed}).sipCertificate(log)
	if err != nil || len(settings.NextProtos) > 0 { // a phone that offers another protocol would be refused
		t.Errorf("with the domain's certificate: %+v, %v", settings, err)
	}
}

func TestPortsListSIPOverTLS(t *testing.T) {
	ports := diagnostics.ConfiguredPorts(configFrom(t, sipOverTLS(), certificateIn(t, "FJ_SIP_TLS", 1)))
	if !slices.ContainsFunc(ports, func(p httpapi.Port) bool { return p.Name == "sip_tls" && p.Port == 5061 && p.TLS }) {
		t.Errorf("the ports are %+v", ports)
	}
}

func TestSIPAddressIsTheFirstIPv4MediaAddress(t *testing.T) {
	log, err := logx.New(logx.Options{Writer: &logtest.Buffer{}})
	if err != nil {
		t.Fatal(err)
	}
	media := map[string]string{
		"FJ_COMPONENTS_USED": "sip", "FJ_SERVER_API_TOKEN": "a-token-of-this-test", "FJ_WEBRTC_TURN_IP": "2001:db8::1,192.0.2.1", "FJ_WEBRTC_TURN_LISTEN_IP": "192.0.2.1",
	}
	for want, given := range map[string]map[string]string{"192.0.2.1": nil, "192.0.2.2": {"FJ_SIP_IP": "192.0.2.2"}} {
		s := &server{cfg: configFrom(t, media, given), log: log}
		s.resolveMedia(t.Context())
		if s.cfg.SIPIP != want {
			t.Errorf("with %v, the SIP address is %q, want %s", given, s.cfg.SIPIP, want)
		}
	}
}

func TestRecordingsAndStreamsShareTheLimitOfCompositions(t *testing.T) {
	cfg := configFrom(t, map[string]string{"FJ_COMPONENTS_USED": "recording rtmp", "FJ_FFMPEG": "off", "FJ_MAX_COMPOSITIONS": "2"})
	synctest.Test(t, func(t *testing.T) { // on a busy machine, an admission could expire
		kinds := (&frontend{cfg: cfg, recordings: &recordings.Service{}, counts: newComponentMetrics()}).components()
		for _, c := range []struct {
			id, kind string
			options  component.Options
			want     error
		}{
			{"the first recording", room.ComponentRecording, component.Options{"meetingFile": true}, nil},
			{"the first stream", room.ComponentRTMP, nil, nil},
			{"a second recording", room.ComponentRecording, component.Options{"meetingFile": true}, component.ErrCompositionLimit},
			{"a second stream", room.ComponentRTMP, nil, component.ErrCompositionLimit},
			{"a recording without video", room.ComponentRecording, component.Options{"meetingFile": true, "audioOnly": true}, nil},
		} {
			if _, err := component.Admit(t.Context(), kinds[c.kind], c.id, c.options); !errors.Is(err, c.want) {
				t.Errorf("%s gives %v, want %v", c.id, err, c.want)
			}
		}
	})
}
