package store

import (
	"errors"
	"io/fs"
	"path/filepath"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

func TestConditionsOfEachDestination(t *testing.T) {
	g := testkit.StartGoogleStorage(t)
	n := startNode(t, googleOptions(g))
	s3 := testkit.StartBucket(t)

	for name, e := range map[string]Entry{
		"disk":   {Local: true},
		"Google": {Target: n.Foreign(googleOption("media", g.Account))},
		"S3":     {Target: &Target{Endpoint: s3.URL, Region: "us-east-1", Bucket: testkit.BucketName, AccessKeyID: testkit.BucketKey, SecretAccessKey: testkit.BucketSecret}},
	} {
		e.Room, e.Kind = "r", KindSegments
		up, err := n.Begin(filepath.Join(n.root, "streams", "r", name), e)
		if err != nil {
			t.Fatal(err)
		}

		send := func(text string, c Condition, want error) string {
			t.Helper()
			version, err := up.Send(t.Context(), Object{Key: "a/all.m3u8", Data: []byte(text)}, c)
			if !errors.Is(err, want) {
				t.Errorf("%s, with %+v: %v", name, c, err)
			}
			return version
		}

		if _, _, err := up.Fetch(t.Context(), "a/all.m3u8"); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: %v", name, err)
		}
		first := send("first", Condition{Absent: true}, nil)
		send("other", Condition{Absent: true}, ErrChanged)
		second := send("second", Condition{Version: first}, nil)
		send("stale", Condition{Version: first}, ErrChanged)

		if text, version, err := up.Fetch(t.Context(), "a/all.m3u8"); string(text) != "second" || version != second || err != nil {
			t.Errorf("%s has %q in the version %q, not %q: %v", name, text, version, second, err)
		}
	}
}
