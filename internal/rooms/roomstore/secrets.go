package roomstore

import (
	"bytes"
	"encoding/base64"
	"maps"
	"regexp"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/rooms/roomrecord"
)

// The service accounts in the options of components are sealed on the way to the disk, and opened on the way
// back. So nodes with different keys can continue each other's components. Other options, such as passwords and S3
// keys, are plain text. Sealing them would gain little, because by default the state file also has the key.

const accountKey = `"` + component.GoogleAccountField + `":"`

// accountField cannot match within a JSON string, whose quotes are escaped.
var accountField = regexp.MustCompile(accountKey + `(?:[^"\\]|\\.)*"`)

// changeAccounts gives change the text between the quotes of each account. It leaves its argument as it is.
func changeAccounts(records map[string][]byte, change func(text []byte) []byte) map[string][]byte {
	record := records[roomrecord.ComponentsRecord]
	if !bytes.Contains(record, []byte(accountKey)) {
		return records
	}

	records = maps.Clone(records)
	records[roomrecord.ComponentsRecord] = accountField.ReplaceAllFunc(record, func(field []byte) []byte {
		return []byte(accountKey + string(change(field[len(accountKey):len(field)-1])) + `"`)
	})
	return records
}

// sealed stores no account that it cannot seal. Its component then reports component.SealedPrefix after a restart.
func (r Rooms) sealed(records map[string][]byte) map[string][]byte {
	return changeAccounts(records, func(text []byte) []byte {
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

// opened leaves an account sealed that no key opens, so that its room still starts.
func (r Rooms) opened(records map[string][]byte) map[string][]byte {
	return changeAccounts(records, func(text []byte) []byte {
		encoded, isSealed := bytes.CutPrefix(text, []byte(component.SealedPrefix))
		secret, err := base64.StdEncoding.AppendDecode(nil, encoded)
		sealer := r.Store.Sealer()
		if !isSealed || err != nil || sealer == nil {
			return text
		}

		account, err := sealer.Unseal(secret)
		if err != nil {
			return text
		}
		return []byte(account)
	})
}
