package rtsp

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/bluenviron/gortsplib/v5/pkg/base"

	"github.com/fjord-media/fjord/internal/component"
)

// TestPasswordIsHidden: the passwords consist of Zq, Xj and 987, and none of these may show.
func TestPasswordIsHidden(t *testing.T) {
	for _, c := range []struct{ uri, shown, host string }{
		{"admin:ZqXj@cam/x", "admin:*@cam/x", "cam:554"},
		{"admin:Zq@Xj@cam/x", "admin:*@cam/x", "cam:554"},
		{"admin:Zq/Xj@cam:8554/x", "admin:*@cam:8554/x", "cam:8554"},
		{"admin:Zq#Xj?987@cam", "admin:*@cam", "cam:554"},
		{"admin:Zq%Xj@cam", "admin:*@cam", "cam:554"},
		{"admin:Zq%40Xj@cam", "admin:*@cam", "cam:554"},
		{"admin%3AZqXj@cam", "admin%3A*@cam", "cam:554"},
		{"admin:/ZqXj@cam/x", "admin:*@cam/x", "cam:554"},
		{"admin:987987?Zq@cam/x", "admin:*@cam/x", "cam:554"},
		{"admin:987/Zq@10.0.0.5/x", "admin:*@10.0.0.5/x", "10.0.0.5:554"},
		{"admin:Zq@Xj/987@10.0.0.5:81/x", "admin:*@10.0.0.5:81/x", "10.0.0.5:81"},
		{"admin:987/Zq@cam:81/x", "admin:*@cam:81/x", "cam:81"},
		{"admin:987/Zq@cam/x", "admin:*@cam/x", mask},
		{"admin:Zq@Xj/987@cam/x", "admin:*@cam/x", mask},
		{"cam/x?username=admin&password=ZqXj", "cam/x?username=admin&password=*", "cam:554"},
		{"cam/x?PWD=Zq&Xj&channel=1", "cam/x?PWD=*&channel=1", "cam:554"},
		{"cam/x?p%61ss=Zq%2FXj&token=987&auth=Xj=", "cam/x?p%61ss=*&token=*&auth=*", "cam:554"},
		{"cam/x?loginuse=admin&loginpas=Zq/Xj", "cam/x?loginuse=admin&loginpas=*", "cam:554"},
		{"cam/x?u=admin&p=ZqXj", "cam/x?u=admin&p=*", "cam:554"},
		{"cam/user=admin&password=ZqXj&channel=1&stream=0.sdp?", "cam/user=admin&password=*&channel=1&stream=0.sdp?", "cam:554"},
		{"cam/user=admin_password=ZqXj_channel=1", "cam/user=admin_password=*", "cam:554"},
		{"cam/x;pass=ZqXj", "cam/x;pass=*", "cam:554"},
		{"cam/user/admin/password/ZqXj", "cam/user/admin/password/*", "cam:554"},
		{"cam/x?password=Zq@Xj", "cam/x?password=*", "cam:554"},
		{"cam:554/x?password=Zq@Xj", "cam:*", mask},
		{"cam/x?password=Zq#987@Xj", "cam/x?password=*", mask},
		{"admin:Zq@cam/x?password=Xj", "admin:*@cam/x?password=*", "cam:554"},
		{"[::1]/live?channel=1&subtype=0", "[::1]/live?channel=1&subtype=0", "[::1]:554"},
	} {
		s, err := parse("rtsp://" + c.uri)
		if want := "rtsp://" + strings.ReplaceAll(c.shown, "*", mask); err != nil || s.shown != want || s.host() != c.host {
			t.Errorf("%s: shows %s on %s (%v)", c.uri, s.shown, s.host(), err)
			continue
		}
		_, malformed := base.ParseURL("rtsp://other:XjZq/987@[")
		password, _ := s.uri.User.Password()
		for _, err := range []error{
			fmt.Errorf("dial tcp %s: lookup %s", s.uri.Host, s.uri.Hostname()),
			fmt.Errorf("invalid Content-Base: '%v'", s.uri),
			fmt.Errorf("bad status code: 404 (no %s for %s)", s.uri.RequestURI(), password),
			errors.New("invalid control attribute: 'rtsp://other:XjZq@cam/x?pwd=Zq987'"),
			fmt.Errorf("describe: %w", malformed),
		} {
			if text := s.redact(err).Error(); showsPassword(text) {
				t.Errorf("%s: %s", c.uri, text)
			}
		}
	}
}

func showsPassword(text string) bool {
	return strings.Contains(text, "Zq") || strings.Contains(text, "Xj") || strings.Contains(text, "987")
}

func TestRefusedURIIsNotQuoted(t *testing.T) {
	for _, uri := range []string{
		"rtsp://admin:ZqXj", "rtsp://admin:987987", "rtsp://cam/password=%Zq", "rtsp://cam/x?pwd=Zq#Xj", "admin:Zq@cam", "rtsp://admin:Zq@[Xj",
		"rtsp://cam/" + strings.Repeat("Zq", maxURI),
	} {
		if _, err := parse(uri); !errors.Is(err, component.ErrSourceURI) || showsPassword(err.Error()) {
			t.Errorf("%.40s: %v", uri, err)
		}
	}
}

// FuzzSourceURI: nothing shows a marker that is part of a password, whatever surrounds it.
func FuzzSourceURI(f *testing.F) {
	f.Add("a@b", "#c/d", "cam:554/x?channel=1")
	f.Add("12/", "%", "[fe80::1%eth0]/user=admin&password=x")
	f.Fuzz(func(t *testing.T, before, after, rest string) {
		const marker = "ZqXjZq"
		if strings.Contains(strings.ToLower(unescaped(before+after+rest)+before+after+rest), "zq") {
			return
		}
		for _, uri := range []string{
			"rtsp://admin:" + before + marker + after + "@" + rest,
			"rtsp://" + rest + "/x?password=" + strings.ReplaceAll(before+marker+after, "&", url.QueryEscape("&")),
		} {
			s, err := parse(uri)
			shown := fmt.Sprint(err)
			if err == nil {
				shown = fmt.Sprint(s.shown, s.host(), s.redact(fmt.Errorf("dial %s for %v", s.uri.Host, s.uri)))
			}
			if strings.Contains(shown, marker) {
				t.Errorf("%q shows as %q", uri, shown)
			}
		}
	})
}
