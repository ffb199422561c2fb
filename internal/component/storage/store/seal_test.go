package store

import (
	"encoding/base64"
	"net/http"
	"testing"

	"github.com/fjord-media/fjord/internal/base/secretbox"
	"github.com/fjord-media/fjord/internal/component"
)

func TestFormerKeyMendsWhatWasRecordedWithoutIt(t *testing.T) {
	former, present := []byte("the former key"), []byte("the present key")
	s := newFakeStore(t)
	s.fault = func(r *http.Request) (int, string, bool) {
		return map[bool]int{false: http.StatusForbidden}[r.Header.Get("X-Amz-Security-Token") == "a&b"], "InvalidToken", false
	}
	s.target.SessionToken = component.SealedPrefix + base64.StdEncoding.EncodeToString(secretbox.Seal(former, []byte(`a\u0026b`), ""))

	n := startNode(t, Options{Key: present})
	n.record("one", s.meeting(), map[string]string{"meeting.ogg": "whole"})
	if o := n.outcome(); !o.Retrying {
		t.Fatalf("without the key: %+v", o)
	}
	n.stop()

	key := startNode(t, Options{Root: n.root, Key: present, OldKeys: [][]byte{former}}).uploaded()
	if s.contents()[key] != "whole" {
		t.Errorf("the location is %s, and the bucket has %q", key, s.contents())
	}
}

func TestComponentContinuesWithASealedAccount(t *testing.T) {
	target := &Target{Bucket: "media", Google: &Google{Account: component.SealedPrefix}}
	if _, err := CheckTarget(component.Output{Restored: true}, "credentials", target, ""); err != nil {
		t.Error(err)
	}
}
