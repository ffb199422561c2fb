package roomstore

import (
	"bytes"
	"encoding/base64"
	"maps"
	"regexp"
	"strings"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// The secrets in the options of components are sealed on the way to the disk, and opened on the way
// back. So nodes with different keys can continue each other's components.

const jsonString = `"(?:[^"\\]|\\.)*"`

var (
	// secretField has a string or a list of strings. It cannot match within a JSON string, whose quotes are escaped.
	// Components read the names of their options in any case.
	secretField = regexp.MustCompile(`[{,]"(?i:` + strings.Join(component.SecretOptions(), "|") + `)":(?:` + jsonString + `|\[(?:` + jsonString + `,?)+)`)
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

// sealed keeps a secret that no key has opened as it is.
func (r Rooms) sealed(records map[string][]byte) map[string][]byte {
	return changeSecrets(records, func(text []byte) []byte {
		if component.IsSealed(string(text)) {
			return text
		}
		return base64.StdEncoding.AppendEncode([]byte(component.SealedPrefix), r.Store.Seal(text))
	})
}

// opened leaves a secret sealed that no key opens, so that its room still starts.
func (r Rooms) opened(records map[string][]byte) map[string][]byte {
	return changeSecrets(records, func(text []byte) []byte {
		sealed, isSealed := component.Ciphertext(string(text))
		if !isSealed {
			return text
		}

		plain, ok := r.Store.Unseal(sealed)
		if !ok {
			return text
		}
		return plain
	})
}

// Reseal writes each secret again, because it may be clear text or have a former key, and its room may not change
// for months. It precedes the start of the rooms, and returns those with a secret that no key opens.
func (r Rooms) Reseal() (unreadable []room.ID, err error) {
	found := map[room.ID][]byte{}
	err = r.Each(func(id room.ID, records map[string][]byte) error {
		hasSecret, isSealed := false, false
		changeSecrets(records, func(text []byte) []byte {
			hasSecret, isSealed = true, isSealed || component.IsSealed(string(text))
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
	if err != nil {
		return unreadable, err
	}

	for id, record := range found {
		r.Update(id, map[string][]byte{roomrecord.ComponentsRecord: record})
	}
	return unreadable, nil
}
