package domain

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/config"
)

func TestSelfSignedCertificateIsKept(t *testing.T) {
	for _, name := range []string{"192.0.2.1", "2001:db8::1", "call.example.com"} {
		cfg := config.Config{Domain: name, SSLCertPath: filepath.Join(t.TempDir(), "self-signed", name+".pem")}
		ensure := func(days int) []byte {
			if err := EnsureSelfSigned(cfg, time.Now().AddDate(0, 0, days), slog.New(slog.DiscardHandler)); err != nil {
				t.Fatal(err)
			}
			file, err := os.ReadFile(cfg.SSLCertPath)
			if err == nil {
				_, err = parse(file, name)
			}
			if err != nil {
				t.Fatal(err)
			}
			return file
		}
		first := ensure(0)
		if !bytes.Equal(ensure(700), first) || bytes.Equal(ensure(800), first) {
			t.Errorf("%s: the certificate must change only shortly before it expires", name)
		}
		if err := os.WriteFile(cfg.SSLCertPath, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		ensure(0)
	}
}
