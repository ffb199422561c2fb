package listener

import (
	"crypto/x509"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

func TestCertificateIsReadAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		paths := []string{filepath.Join(dir, "cert"), filepath.Join(dir, "key")}
		if _, err := NewCertificate("FJ_SSL_CERT_PATH", paths[0], paths[1], slog.New(slog.DiscardHandler)); err == nil {
			t.Error("no files and no error")
		}
		write := func(serial int64) {
			testkit.WriteCertificate(t, paths[0], paths[1], serial)
			// Two writes within one tick of the kernel's clock would get the same time.
			if err := os.Chtimes(paths[0], time.Time{}, time.Unix(serial, 0)); err != nil {
				t.Fatal(err)
			}
		}
		write(1)
		c, err := NewCertificate("FJ_SSL_CERT_PATH", paths[0], paths[1], slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		serial := func(lookAgain bool) int64 {
			if lookAgain {
				c.checked = time.Time{}
			}
			pair, err := c.Config().GetCertificate(nil)
			if err != nil {
				t.Fatal(err)
			}
			leaf, err := x509.ParseCertificate(pair.Certificate[0])
			if err != nil {
				t.Fatal(err)
			}
			return leaf.SerialNumber.Int64()
		}
		write(2)
		if serial(false) != 1 || serial(true) != 2 || serial(true) != 2 {
			t.Error("the new pair was not taken, or too early")
		}
		if err := os.WriteFile(paths[0], []byte("half written"), 0o600); err != nil {
			t.Fatal(err)
		}
		if serial(true) != 2 {
			t.Error("the old pair is gone")
		}

		write(9)
		if err := os.Truncate(paths[0], 4<<20+1); err != nil {
			t.Fatal(err)
		}
		if serial(true) != 2 {
			t.Error("a file above 4 MiB was taken")
		}

		write(3)
		if serial(true) != 3 {
			t.Error("the next pair was not taken")
		}
	})
}

func TestHostNameOfCertificate(t *testing.T) {
	const public = "fjord.example:443/media"
	for _, c := range []struct {
		names         []string
		address, want string
	}{
		{[]string{"other.example", "fjord.example"}, public, "fjord.example"},
		{[]string{"*.example"}, public, "fjord.example"},
		{[]string{"*.turn.example", "turn.example"}, public, "turn.example"},
		{[]string{"turn.example"}, "127.0.0.1:5002", "turn.example"}, // the address is valid, too, but Firefox wants a name
		{[]string{"*.turn.example"}, public, ""},
		{nil, "127.0.0.1:5002", ""},
		{nil, "", ""},
	} {
		dir := t.TempDir()
		cert, key := filepath.Join(dir, "cert"), filepath.Join(dir, "key")
		testkit.WriteCertificate(t, cert, key, 1, c.names...)
		pair, err := NewCertificate("FJ_SSL_CERT_PATH", cert, key, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		if got := pair.HostName(c.address); got != c.want {
			t.Errorf("certificate for %q at %s: %q, want %q", c.names, c.address, got, c.want)
		}
	}
}
