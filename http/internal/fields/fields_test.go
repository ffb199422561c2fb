package fields

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestFaults(t *testing.T) {
	s := Of("type", "maxPeers", "webhookUrl", "message")
	s["options"] = Schema{"subscribeMode": nil, "s3": Of("bucket", "region")}
	for body, want := range map[string]string{
		`{"type":1,"message":{"any":1},"options":{"s3":null},"_method":"PUT"}`: "",

		`{"max_peers":1}`:                  "unknown field 'max_peers'; did you mean 'maxPeers'?",
		`{"MAX-PEER":1}`:                   "unknown field 'MAX-PEER'; did you mean 'maxPeers'?",
		`{"tpye":1}`:                       "unknown field 'tpye'; did you mean 'type'?",
		`{"webhook":1}`:                    "unknown field 'webhook'; did you mean 'webhookUrl'?",
		`{"subscribeMode":1}`:              "unknown field 'subscribeMode'; did you mean 'options.subscribeMode'?",
		`{"options":{"type":1}}`:           "unknown field 'options.type'; did you mean 'type'?",
		`{"options":{"s3":{"buckets":1}}}`: "unknown field 'options.s3.buckets'; did you mean 'options.s3.bucket'?",
		`{"options":{"colour":1}}`:         "unknown field 'options.colour'; the known fields are s3, subscribeMode",
		`{"type\r\nX: é":1}`:               "unknown field 'type??X: ?'; did you mean 'type'?",
	} {
		var object map[string]any
		if err := json.Unmarshal([]byte(body), &object); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(s.Faults(object, "_method"), "\n"); got != want {
			t.Errorf("%s: %q, want %q", body, got, want)
		}
	}
}

func TestFaultsAreBounded(t *testing.T) {
	object := map[string]any{}
	for i := range 1000 {
		object[fmt.Sprint(i, strings.Repeat("x", 5000))] = nil
	}
	got := Of("type").Faults(object)
	if text := strings.Join(got, ""); len(text) > 2000 || got[len(got)-1] != "992 more fields are unknown" {
		t.Errorf("%d bytes: %.300s", len(text), text)
	}
}
