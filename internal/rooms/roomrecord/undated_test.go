package roomrecord

import (
	"encoding/json"
	"os"
	"testing"
)

// See docs/develop/formats.md.
func TestStoredPeerHasTheExpiryOfItsUndatedToken(t *testing.T) {
	var stored storedPeer
	text, err := os.ReadFile("../../../testdata/formats/undated-1/peer.json")
	if err == nil {
		err = json.Unmarshal(text, &stored)
	}
	if err != nil || stored.Tokens.Undated != 1e9+6*3600 {
		t.Errorf("%+v: %v", stored.Tokens, err)
	}
}
