package store

import (
	"net/url"
	"testing"
)

func TestURLHasTheWholeKey(t *testing.T) {
	const key = "map#12/50%?.mp4"
	for _, target := range []Target{{Bucket: "b"}, {Bucket: "b", Endpoint: "http://127.0.0.1:9000"}} {
		u, err := url.Parse(target.URL(key))
		if err != nil || u.Path != "/"+key && u.Path != "/b/"+key {
			t.Errorf("%s: %v", target.URL(key), err)
		}
	}
}
