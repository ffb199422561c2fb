package component

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/base/secretbox"
)

func TestSecretProblemNamesTheOptionAndTheRemedy(t *testing.T) {
	sealed := SealedPrefix + base64.StdEncoding.EncodeToString(secretbox.Seal(secretbox.NewKey(), []byte("x"), ""))
	for want, o := range map[string]Options{
		"the option sourceUri was erased":                   {"rtpPort": 20000, "sourceUri": SealedPrefix},
		"the option s3.SessionToken cannot be decrypted":    {"s3": map[string]any{"SessionToken": sealed}},
		"the option urls cannot be decrypted":               {"urls": []any{"rtmp://a/b/c", sealed}},
		"the option s3.secretAccessKey cannot be decrypted": {"a": map[string]any{}, "s3": map[string]any{"bucket": "b", "secretAccessKey": sealed}},
		"<nil>": {"filePath": SealedPrefix, "password": "sealed:abcd", "sessionToken": sealed + "!", "urls": []any{sealed[len(SealedPrefix):]}},
	} {
		got := o.SecretProblem()
		if !strings.HasPrefix(fmt.Sprint(got), want) || o.LacksSecret() != (got != nil) {
			t.Errorf("%v: %v, want %s", o, got, want)
		}
	}
}
