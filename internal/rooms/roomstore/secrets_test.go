package roomstore

import (
	"encoding/hex"
	"errors"
	"strings"
	"testing"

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

func TestServiceAccountsAreSealedOnDisk(t *testing.T) {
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
