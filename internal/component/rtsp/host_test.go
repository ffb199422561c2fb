package rtsp

import (
	"strings"
	"testing"
)

func TestZoneNeedsNoEncoding(t *testing.T) {
	for _, given := range []string{"rtsp://admin:secret@[fe80::1%eth0]/1", "rtsp://admin:secret@[fe80::1%25eth0]:554/1", "rtsp://[fe80::1%eth0]/1"} {
		s, err := parse(given)
		if err != nil || s.uri.Host != "[fe80::1%eth0]:554" {
			t.Errorf("%s: %v, %v", given, s.uri, err)
		}
	}
}

func TestMissingHostIsNamed(t *testing.T) {
	for _, given := range []string{"rtsp:///1", "rtsp://:554/1", "rtsp://admin:secret@/1", "rtsp://"} {
		if _, err := parse(given); err == nil || !strings.Contains(err.Error(), "names no host") {
			t.Errorf("%s: %v", given, err)
		}
	}
}
