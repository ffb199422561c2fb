package store

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/testkit"
)

func googleOptions(g *testkit.GoogleStorage) Options {
	return Options{Google: GoogleURLs{Token: g.TokenURL, Storage: g.URL}}
}

func googleOption(bucket, account string) *Credentials {
	return &Credentials{Bucket: bucket, GoogleAccount: account}
}

func (n *testNode) googleEntry(g *testkit.GoogleStorage) Entry {
	return Entry{Kind: "recording", Target: n.Foreign(googleOption(testkit.BucketName, g.Account))}
}

func randomText(size int) string {
	data := make([]byte, size)
	_, _ = rand.Read(data)
	return string(data)
}

func TestGoogleSettings(t *testing.T) {
	g := testkit.StartGoogleStorage(t)
	stranger, _ := testkit.NewGoogleAccount(t)
	u := New(t.Context(), googleOptions(g))

	for name, c := range map[string]struct{ bucket, account, want string }{
		"clean":         {"media", g.Account, "<nil>"},
		"from Notepad":  {" media\r\n", "\ufeff" + strings.ReplaceAll(g.Account, "\n", "\r\n") + "\r\n", "<nil>"},
		"escaped twice": {"media", strings.ReplaceAll(g.Account, `\n`, `\\n`), "<nil>"},
		"other key":     {"media", stranger, "gcp.credentials was rejected (Invalid JWT Signature.)"},
		"other bucket":  {"my_bucket", g.Account, "gcp.bucket was rejected"},
		"URL":           {"gs://media", g.Account, "gcp.bucket must be a name"},
		"parent":        {"media/../other", g.Account, "gcp.bucket must be a name"},
		"path":          {"media", "/etc/key.json", "gcp.credentials is not a JSON object"},
		"other type":    {"media", strings.Replace(g.Account, "service_account", "external_account", 1), "gcp.credentials must have the type service_account"},
		"no address":    {"media", strings.Replace(g.Account, "client_email", "email", 1), "gcp.credentials has no client_email"},
		"no key":        {"media", strings.Replace(g.Account, "BEGIN", "", 1), "gcp.credentials has no private_key"},
		"damaged key":   {"media", strings.Replace(g.Account, "MII", "AAA", 1), "gcp.credentials has a damaged private_key"},
		"too large":     {"media", g.Account + strings.Repeat("x", maxAccountSize), "gcp.credentials has more than"},
	} {
		warning, err := CheckTarget(component.Output{}, "credentials", u.Foreign(googleOption(c.bucket, c.account)), "")
		if text := fmt.Sprint(err); !strings.Contains(text, c.want) || strings.Contains(text, "PRIVATE") || warning != "" {
			t.Errorf("%s: %q %v", name, warning, err)
		}
	}

	g.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
		w.WriteHeader(http.StatusServiceUnavailable)
		return true
	})
	if warning, err := CheckTarget(component.Output{}, "credentials", u.Foreign(googleOption("media", g.Account)), ""); err != nil || !strings.Contains(warning, "gcp was unreachable") {
		t.Errorf("during an outage: %q %v", warning, err)
	}

	if got := New(t.Context(), Options{}).Foreign(googleOption("media", g.Account)).URL("a b/#1.mp4"); got != "https://media.storage.googleapis.com/a b/%231.mp4" {
		t.Errorf("the location is %s", got)
	}
}

func TestGoogleUploadSurvivesFaults(t *testing.T) {
	cut := func(_ http.ResponseWriter, r *http.Request) bool {
		r.Body = io.NopCloser(io.LimitReader(r.Body, 700<<10))
		return false
	}
	status := func(code int) func(http.ResponseWriter, *http.Request) bool {
		return func(w http.ResponseWriter, _ *http.Request) bool {
			w.WriteHeader(code)
			return true
		}
	}
	damage := func(_ http.ResponseWriter, r *http.Request) bool {
		r.Body = io.NopCloser(strings.NewReader(randomText(int(r.ContentLength))))
		return false
	}

	files := map[string]string{"a b#?.mp4": randomText(2*minPartSize + 1), "empty.json": "", "small.ogg": "small"}
	for name, fault := range map[string]func(http.ResponseWriter, *http.Request) bool{
		"a part arrives in part": cut, "outage": status(503), "rate limit": status(429), "session gone": status(410), "damaged part": damage,
	} {
		t.Run(name, func(t *testing.T) {
			g := testkit.StartGoogleStorage(t)
			var parts, sent atomic.Int64
			g.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
				sent.Add(r.ContentLength)
				return r.ContentLength == minPartSize && parts.Add(1) == 2 && fault(w, r)
			})

			n := startNode(t, googleOptions(g))
			n.record("one", n.googleEntry(g), files)
			prefix := n.uploaded()

			for name, text := range files {
				if o := g.Object(prefix + "/" + name); o.Name == "" || string(o.Data) != text || o.ContentType != contentType(name) {
					t.Errorf("%s has %d of %d bytes, as %q", name, len(o.Data), len(text), o.ContentType)
				}
			}
			beginsAgain := name == "session gone" || name == "damaged part"
			if !beginsAgain && sent.Load() > 3*minPartSize+minPartSize/2 {
				t.Errorf("the first part was sent again: %d bytes in all", sent.Load())
			}
		})
	}
}

func TestGoogleUploadContinuesAfterARestart(t *testing.T) {
	g := testkit.StartGoogleStorage(t)
	failing := make(chan struct{}, 1)
	g.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodPut || strings.HasPrefix(r.Header.Get("Content-Range"), "bytes 0-") {
			return false
		}
		w.WriteHeader(http.StatusServiceUnavailable)
		select {
		case failing <- struct{}{}:
		default:
		}
		return true
	})

	n, text := startNode(t, googleOptions(g)), randomText(minPartSize+10)
	n.record("one", n.googleEntry(g), map[string]string{"a.mp4": text})
	<-failing
	n.stop()

	journal, err := os.ReadFile(filepath.Join(n.root, "streams", "r", "one", "upload.json"))
	if err != nil || bytes.Contains(journal, []byte("PRIVATE")) || !bytes.Contains(journal, []byte(`"version":6`)) {
		t.Fatalf("%v: %s", err, journal)
	}

	g.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.ContentLength >= minPartSize {
			t.Error("the first part is sent again")
		}
		return false
	})
	o := googleOptions(g)
	o.Root = n.root
	if got := g.Object(startNode(t, o).uploaded() + "/a.mp4"); string(got.Data) != text {
		t.Errorf("the object has %d bytes", len(got.Data))
	}
}

func TestGoogleObjects(t *testing.T) {
	g := testkit.StartGoogleStorage(t)
	b, err := openStore(*New(t.Context(), googleOptions(g)).Foreign(googleOption("media", g.Account)), Headers{})
	if err != nil {
		t.Fatal(err)
	}
	content := func(text string) *io.SectionReader {
		return io.NewSectionReader(strings.NewReader(text), 0, int64(len(text)))
	}
	put := func(text string, replace bool) error {
		_, err := b.put(t.Context(), "a/live.m3u8", content(text), Condition{Absent: !replace}, &multipart{}, func() {})
		return err
	}
	expect := func(text string, want presence) {
		t.Helper()
		if got, err := b.compare(t.Context(), "a/live.m3u8", content(text)); err != nil || got != want {
			t.Errorf("%s: %v %v, want %v", text, got, err, want)
		}
	}

	expect("first", absent)
	if err := put("first", false); err != nil || g.Object("a/live.m3u8").CacheControl != "no-cache" {
		t.Fatalf("%v %+v", err, g.Object("a/live.m3u8"))
	}
	for _, text := range []string{"other", randomText(minPartSize + 1)} {
		if err := put(text, false); !exists(err) {
			t.Errorf("a taken key: %v", err)
		}
	}
	expect("first", identical)
	expect("other", different)

	g.Expire()
	if err := put("second", true); responseOf(err).StatusCode != http.StatusUnauthorized {
		t.Errorf("with a revoked token: %v", err)
	}
	if err := put("second", true); err != nil {
		t.Errorf("with a new token: %v", err)
	}
	expect("second", identical)

	g.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
		w.WriteHeader(http.StatusForbidden)
		return true
	})
	expect("second", unreadable)
}

func TestStoredGoogleJournal(t *testing.T) {
	urls := GoogleURLs{Storage: "https://store.test"}
	up := New(t.Context(), Options{Key: sampleKey, Google: urls}).newUpload(filepath.Join(samples, "upload-5", "upload.json"))
	if _, err := up.read(); err != nil {
		t.Fatal(err)
	}

	e := up.entry
	if e.Version != 5 || e.Room != "lobby" || e.Target.Bucket != "media" || *e.Target.Google != (Google{`{"type":"service_account"}`, urls}) {
		t.Errorf("%+v %+v", e, e.Target)
	}
}
