package store

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const samples = "../../../../testdata/formats"

var (
	sampleKey    = []byte("the key of the samples")
	sampleTarget = Target{Endpoint: "https://minio.test:9000", Region: "us-east-1", Bucket: "media", AccessKeyID: "id", SecretAccessKey: "secret"}
)

func sample(t testing.TB, version int) []byte {
	text, err := os.ReadFile(filepath.Join(samples, fmt.Sprint("upload-", version), "upload.json"))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// TestStoredJournals: the journals of every version are read, see docs/develop/formats.md.
func TestStoredJournals(t *testing.T) {
	u := New(t.Context(), Options{Key: sampleKey})
	for version := 1; version <= 4; version++ { // TestStoredGoogleJournal reads version 5
		up := u.newUpload(filepath.Join(samples, fmt.Sprint("upload-", version), "upload.json"))
		_, err := up.read()
		want, webhook := sampleTarget, ""
		if version > 1 {
			want.SessionToken, webhook = "token", "https://backend.test/hook"
		}
		e := up.entry
		if selection := (Selection{Except: "composed.mp4", Rename: "image_", To: "stills/lobby_"}); (e.Selection == selection) != (version > 2) {
			t.Errorf("version %d: %+v", version, e.Selection)
		}
		if err != nil || e.Version != version || e.Room != "lobby" || e.Kind != "hls" || e.Prefix != "archive/lobby" || !e.Keep || *e.Target != want || e.Webhook != webhook {
			t.Errorf("version %d: %+v %v", version, e, err)
		}
	}
}

// TestUploadOfVersion1Completes: under a write-only policy, version 1 sent one file and gave up.
func TestUploadOfVersion1Completes(t *testing.T) {
	for _, keep := range []string{"true", "false"} {
		s, root := newFakeStore(t), t.TempDir()
		s.writeOnly, s.objects["archive/lobby/header_0.mp4"] = true, "header 0"
		files := streamFiles(0)
		files["upload.json"] = strings.NewReplacer(sampleTarget.Endpoint, s.target.Endpoint, "true", keep).Replace(string(sample(t, 1)))
		dir := filepath.Join(root, "streams", "lobby")
		for name, text := range files {
			if err := errors.Join(MakeFolder(dir), os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644)); err != nil {
				t.Fatal(err)
			}
		}
		startNode(t, Options{Root: root, OldKeys: [][]byte{sampleKey}}).uploaded()
		s.expect(t, map[string]map[string]string{"archive/lobby": streamFiles(0)})
	}
}

// TestUploadSurvivesKeyChanges follows docs/operate/secrets.md, with a restart at each step.
func TestUploadSurvivesKeyChanges(t *testing.T) {
	s, n := newFakeStore(t), startNode(t, Options{})
	s.failAll(503, "ServiceUnavailable")
	e := s.hls()
	e.Target.SessionToken, e.Webhook = "the token", "the hook"
	n.record("one", e, streamFiles(0))
	for _, o := range []Options{{}, {Key: []byte("first")}, {Key: []byte("second"), OldKeys: [][]byte{[]byte("first")}}, {Key: []byte("second")}} {
		n.stop()
		o.Root = n.root
		n = startNode(t, o)
		text, err := os.ReadFile(filepath.Join(n.root, "streams", "r", "one", "upload.json"))
		if status := n.Status(); err != nil || len(status) != 1 || status[0].Refused || bytes.Contains(text, []byte("the ")) {
			t.Fatalf("with key %q: %v %+v %s", o.Key, err, status, text)
		}
	}
	n.stop()
	lost := startNode(t, Options{Root: n.root, Key: []byte("third")})
	if o := lost.outcome(); !errors.Is(o.Err, errSealed) {
		t.Errorf("without the old key: %+v", o)
	}
	lost.stop()
	s.failAll(0, "")
	if o := startNode(t, Options{Root: n.root, Key: []byte("second")}).outcome(); o.Err != nil || o.Webhook != "the hook" {
		t.Errorf("%+v", o)
	}
	s.set(func() {
		if got := s.headers.Get("X-Amz-Security-Token"); got != "the token" {
			t.Errorf("session token %q", got)
		}
	})
}

// TestUnusableJournal: the operator learns the cause, and no file is deleted.
func TestUnusableJournal(t *testing.T) {
	for text, want := range map[string]string{
		`{"version":99}`: errVersion.Error(), `{"version":2,"kind":"recording"}`: errEnvironment.Error(), `{"vers`: "journal: ",
		`{"version":2,"mirror":"../a/b/c"}`: "mirror",
	} {
		root := t.TempDir()
		dir := filepath.Join(root, "streams", "r")
		if err := errors.Join(MakeFolder(dir), os.WriteFile(filepath.Join(dir, "upload.json"), []byte(text), 0o600), os.WriteFile(filepath.Join(dir, "a.mp4"), []byte("a"), 0o600)); err != nil {
			t.Fatal(err)
		}
		if o := startNode(t, Options{Root: root}).outcome(); !strings.Contains(fmt.Sprint(o.Err), want) || !Pending(dir) {
			t.Errorf("%s: %+v", text, o)
		}
	}
}

func FuzzJournal(f *testing.F) {
	f.Add(sample(f, 1), []byte(`{"apart":true,"sent":1,"parts":{"id":"a","etags":["b"]}}`))
	f.Add(sample(f, 2), []byte(`{"sent":-1}`))
	u := New(f.Context(), Options{Key: sampleKey, Environment: &sampleTarget})
	journal := filepath.Join(f.TempDir(), "upload.json")
	f.Fuzz(func(t *testing.T, text, progress []byte) {
		if err := errors.Join(os.WriteFile(journal, text, 0o600), os.WriteFile(journal+progressSuffix, progress, 0o600)); err != nil {
			t.Fatal(err)
		}
		up := u.newUpload(journal)
		if _, err := up.read(); err != nil {
			return
		}
		if m := up.entry.Mirror; m != "" && !filepath.IsLocal(m) {
			t.Errorf("mirror %q", m)
		}
		if x, err := up.prepare(false); err == nil && (x.Sent < 0 || x.Sent > len(x.files)) {
			t.Errorf("%d of %d files are sent", x.Sent, len(x.files))
		}
		if again, err := json.Marshal(up.entry); err == nil && bytes.Contains(again, []byte("secretAccessKey\":")) {
			t.Errorf("the secret is not sealed: %s", again)
		}
	})
}
