package roomstore

import (
	"encoding/hex"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
	"github.com/fjord-media/fjord/internal/state/statestore"
)

// keySealer opens only what it has sealed. With "", it seals nothing.
type keySealer string

func (k keySealer) Seal(secret string) ([]byte, error) {
	if k == "" {
		return nil, errors.New("no key")
	}
	return []byte(string(k) + hex.EncodeToString([]byte(secret))), nil
}

func (k keySealer) Unseal(sealed []byte) (string, error) {
	encoded, isOwn := strings.CutPrefix(string(sealed), string(k))
	if !isOwn {
		return "", errors.New("another key")
	}
	secret, err := hex.DecodeString(encoded)
	return string(secret), err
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

	r.Store.UseSealer(keySealer("first"))
	for _, put := range []func(room.ID, map[string][]byte){r.Update, r.Replace} {
		write(put, plain)
		if got := read(); got != plain {
			t.Errorf("read %s", got)
		}
	}

	r.Store.UseSealer(keySealer("other"))
	closed := read()
	write(r.Update, closed)
	r.Store.UseSealer(keySealer("first"))
	if got := read(); got != plain || strings.Count(closed, `"sealed:`) != 2 {
		t.Errorf("a run with another key has read %s, and left %s", closed, got)
	}

	r.Store.UseSealer(keySealer(""))
	write(r.Update, plain)
}

func TestResealCoversWhatAnEarlierReleaseHasStored(t *testing.T) {
	const plain = `[{"credentials":{"secretAccessKey":"hunter2","sessionToken":""}},{"urls":["rtmp://a/hunter2","rtmp://b/\"],hunter2"],"n":1},` +
		`{"sourceUri":"rtsp://a:hunter2@b"},{"registrarCredentials":{"address":"a","password":"hunter2"}},{"a\"password":"kept"}]`
	r := open(t, "")
	r.Store.Update(statestore.Records, "talk", map[string][]byte{roomrecord.ComponentsRecord: []byte(plain)})
	reseal := func(key keySealer) (stored string, unreadable []room.ID, err error) {
		table(t, r, statestore.Records)
		r.Store.UseSealer(key)
		unreadable, err = r.Reseal()
		return string(table(t, r, statestore.Records)["talk"][roomrecord.ComponentsRecord]), unreadable, err
	}

	if stored, _, err := reseal(""); err == nil || stored != plain {
		t.Errorf("without a key, the disk has %s: %v", stored, err)
	}

	stored, unreadable, err := reseal("first")
	if err != nil || unreadable != nil || strings.Contains(stored, "hunter2") || strings.Count(stored, `"sealed:`) != 5 {
		t.Errorf("the disk has %s: %v, %v", stored, unreadable, err)
	}
	if again, unreadable, _ := reseal("other"); again != stored || len(unreadable) != 1 {
		t.Errorf("with another key, the disk has %s: %v", again, unreadable)
	}

	r.Store.UseSealer(keySealer("first"))
	if records, err := r.Records("talk"); err != nil || string(records[roomrecord.ComponentsRecord]) != plain {
		t.Errorf("read %s: %v", records[roomrecord.ComponentsRecord], err)
	}
}

// See docs/develop/formats.md.
func TestSampleOfSealedOptionsOpens(t *testing.T) {
	text, err := os.ReadFile("../../../testdata/formats/secrets-1/options.json")
	must(t, err)
	r := open(t, "")
	r.Store.UseSealer(store.New(t.Context(), store.Options{Root: t.TempDir(), Key: []byte("a key that no server has")}))

	got := string(r.opened(map[string][]byte{roomrecord.ComponentsRecord: text})[roomrecord.ComponentsRecord])
	if strings.Count(got, "secret") != 4 || !strings.Contains(got, `"urls":["rtmp://a.example/live/key"]`) {
		t.Errorf("read %s", got)
	}
}
