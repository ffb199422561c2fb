package roomstore

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// restarted is the same file after a start with a key.
func restarted(t *testing.T, r Rooms, key string) Rooms {
	t.Helper()
	must(t, r.Store.Close(t.Context()))
	base := filepath.Dir(filepath.Dir(r.Store.Path()))
	store, err := statestore.Open(statestore.Options{Base: base, SealingKey: []byte(key), Logger: slog.New(slog.DiscardHandler)})
	must(t, err)
	t.Cleanup(func() { _ = store.Close(t.Context()) })
	return Rooms{Store: store}
}

func TestSecretsAreSealedOnDisk(t *testing.T) {
	const plain = `[{"egressGoogleAccount":"{\"key\":\"secret\\\\\"}","bucket":"a"},{"egressGoogleAccount":"secret"},{"name":"\"egressGoogleAccount\":\"text\""}]`
	r := open(t, "")
	write := func(put func(room.ID, map[string][]byte), text string) {
		t.Helper()
		records := map[string][]byte{roomrecord.ComponentsRecord: []byte(text)}
		put("talk", records)

		stored := string(table(t, r, statestore.Records)["talk"][roomrecord.ComponentsRecord])
		if strings.Contains(stored, "secret") || !strings.Contains(stored, `"bucket":"a"`) || !strings.Contains(stored, `\"text\"`) {
			t.Errorf("the disk has %s", stored)
		}
		if string(records[roomrecord.ComponentsRecord]) != text {
			t.Error("the caller's record has changed")
		}
	}
	read := func() string {
		t.Helper()
		records, err := r.Records("talk")
		must(t, err)
		must(t, r.Each(func(_ room.ID, visited map[string][]byte) error {
			if string(visited[roomrecord.ComponentsRecord]) != string(records[roomrecord.ComponentsRecord]) {
				t.Error("Each and Records differ")
			}
			return nil
		}))
		return string(records[roomrecord.ComponentsRecord])
	}

	r = restarted(t, r, "first")
	for _, put := range []func(room.ID, map[string][]byte){r.Update, r.Replace} {
		write(put, plain)
		if got := read(); got != plain {
			t.Errorf("read %s", got)
		}
	}

	r = restarted(t, r, "other")
	closed := read()
	write(r.Update, closed)
	r = restarted(t, r, "first")
	if got := read(); got != plain || strings.Count(closed, `"sealed:`) != 2 {
		t.Errorf("a run with another key has read %s, and left %s", closed, got)
	}
}

func TestResealCoversWhatAnEarlierReleaseHasStored(t *testing.T) {
	const plain = `[{"credentials":{"secretAccessKey":"hunter2","sessionToken":""}},{"urls":["rtmp://a/hunter2","rtmp://b/\"],hunter2"],"n":1},` +
		`{"sourceUri":"rtsp://a:hunter2@b"},{"registrarCredentials":{"address":"a","password":"hunter2"}},{"a\"password":"kept"}]`
	r := open(t, "")
	r.Store.Update(statestore.Records, "talk", map[string][]byte{roomrecord.ComponentsRecord: []byte(plain)})
	reseal := func(key string) (stored string, unreadable []room.ID, err error) {
		r = restarted(t, r, key)
		unreadable, err = r.Reseal()
		return string(table(t, r, statestore.Records)["talk"][roomrecord.ComponentsRecord]), unreadable, err
	}

	stored, unreadable, err := reseal("first")
	if err != nil || unreadable != nil || strings.Contains(stored, "hunter2") || strings.Count(stored, `"sealed:`) != 5 {
		t.Errorf("the disk has %s: %v, %v", stored, unreadable, err)
	}
	if again, unreadable, _ := reseal("other"); again != stored || len(unreadable) != 1 {
		t.Errorf("with another key, the disk has %s: %v", again, unreadable)
	}

	r = restarted(t, r, "first")
	if records, err := r.Records("talk"); err != nil || string(records[roomrecord.ComponentsRecord]) != plain {
		t.Errorf("read %s: %v", records[roomrecord.ComponentsRecord], err)
	}
}

// See docs/develop/formats.md.
func TestSampleOfSealedOptionsOpens(t *testing.T) {
	text, err := os.ReadFile("../../../testdata/formats/secrets-1/options.json")
	must(t, err)
	r := restarted(t, open(t, ""), "a key that no server has")

	got := string(r.opened(map[string][]byte{roomrecord.ComponentsRecord: text})[roomrecord.ComponentsRecord])
	if strings.Count(got, "secret") != 4 || !strings.Contains(got, `"urls":["rtmp://a.example/live/key"]`) {
		t.Errorf("read %s", got)
	}
}

func TestEverySpellingOfASecretIsSealed(t *testing.T) {
	const plain = `[{"password":"sealed:hunter2"},{"password":"sealed:abcd"},{"s3":{"SessionToken":"hunter2"}}]`
	r := open(t, "")
	r.Update("talk", map[string][]byte{roomrecord.ComponentsRecord: []byte(plain)})

	stored := string(table(t, r, statestore.Records)["talk"][roomrecord.ComponentsRecord])
	records, err := restarted(t, r, "").Records("talk")
	if strings.Contains(stored, "hunter2") || strings.Contains(stored, `"sealed:abcd"`) || string(records[roomrecord.ComponentsRecord]) != plain {
		t.Errorf("stored %s, and read %s: %v", stored, records[roomrecord.ComponentsRecord], err)
	}
}
