package roomstore

import (
	"bytes"
	"encoding/base64"
	"maps"
	"regexp"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// The secrets in the options of components are sealed on the way to the disk, and opened on the way
// back. So nodes with different keys can continue each other's components.

const (
	// secretNames has the URLs of cameras and streams, because they contain passwords and stream keys.
	secretNames = component.GoogleAccountField + `|secretAccessKey|sessionToken|password|sourceUri|urls`
	jsonString  = `"(?:[^"\\]|\\.)*"`
)

var (
	// secretField has a string or a list of strings. It cannot match within a JSON string, whose quotes are escaped.
	secretField = regexp.MustCompile(`[{,]"(?:` + secretNames + `)":(?:` + jsonString + `|\[(?:` + jsonString + `,?)+)`)
	secretValue = regexp.MustCompile(jsonString)
)

// changeSecrets gives change the text between the quotes of each secret. It leaves its argument as it is.
func changeSecrets(records map[string][]byte, change func(text []byte) []byte) map[string][]byte {
	record := records[roomrecord.ComponentsRecord]
	if !secretField.Match(record) {
		return records
	}

	changeValue := func(quoted []byte) []byte {
		if text := quoted[1 : len(quoted)-1]; len(text) > 0 {
			return []byte(`"` + string(change(text)) + `"`)
		}
		return quoted
	}

	records = maps.Clone(records)
	records[roomrecord.ComponentsRecord] = secretField.ReplaceAllFunc(record, func(field []byte) []byte {
		name, values, _ := bytes.Cut(field, []byte(":"))
		return []byte(string(name) + ":" + string(secretValue.ReplaceAllFunc(values, changeValue)))
	})
	return records
}

// sealed stores no secret that it cannot seal. Its component then has component.SealedPrefix after a restart.
func (r Rooms) sealed(records map[string][]byte) map[string][]byte {
	return changeSecrets(records, func(text []byte) []byte {
		if bytes.HasPrefix(text, []byte(component.SealedPrefix)) {
			return text
		}

		var secret []byte
		if sealer := r.Store.Sealer(); sealer != nil {
			secret, _ = sealer.Seal(string(text))
		}
		return base64.StdEncoding.AppendEncode([]byte(component.SealedPrefix), secret)
	})
}

// opened leaves a secret sealed that no key opens, so that its room still starts.
func (r Rooms) opened(records map[string][]byte) map[string][]byte {
	return changeSecrets(records, func(text []byte) []byte {
		encoded, isSealed := bytes.CutPrefix(text, []byte(component.SealedPrefix))
		secret, err := base64.StdEncoding.AppendDecode(nil, encoded)
		sealer := r.Store.Sealer()
		if !isSealed || err != nil || sealer == nil {
			return text
		}

		plain, err := sealer.Unseal(secret)
		if err != nil {
			return text
		}
		return []byte(plain)
	})
}

// Reseal writes each secret again, because it may be clear text or have a former key, and its room may not change
// for months. It precedes the start of the rooms, and returns those with a secret that no key opens.
func (r Rooms) Reseal() (unreadable []room.ID, err error) {
	found := map[room.ID][]byte{}
	err = r.Each(func(id room.ID, records map[string][]byte) error {
		hasSecret, isSealed := false, false
		changeSecrets(records, func(text []byte) []byte {
			hasSecret, isSealed = true, isSealed || bytes.HasPrefix(text, []byte(component.SealedPrefix))
			return text
		})

		if hasSecret {
			found[id] = bytes.Clone(records[roomrecord.ComponentsRecord])
		}
		if isSealed {
			unreadable = append(unreadable, id)
		}
		return nil
	})
	if err != nil || len(found) == 0 {
		return unreadable, err
	}

	_, err = r.Store.Sealer().Seal("") // without a key, the writes would erase the secrets
	if err != nil {
		return unreadable, err
	}

	for id, record := range found {
		r.Update(id, map[string][]byte{roomrecord.ComponentsRecord: record})
	}
	return unreadable, nil
}
