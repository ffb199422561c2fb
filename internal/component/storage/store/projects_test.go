package store

import (
	"errors"
	"net/netip"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/base/addressrule"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/rules/project"
)

const clinic = "clinic_paaaaaaaaaa"

func TestKeysOfAProjectStayInItsFolder(t *testing.T) {
	own := &Target{Endpoint: "http://store.test", Bucket: "media", AccessKeyID: "id"}
	u := startNode(t, Options{Environment: own, IsProject: func(id project.ID) bool { return id == clinic }}).Uploads
	sameBucket := &Credentials{Endpoint: own.Endpoint, Bucket: own.Bucket, AccessKeyID: "other"}
	otherBucket := &Credentials{Endpoint: own.Endpoint, Bucket: "theirs", AccessKeyID: "other"}

	for _, key := range []string{"a/b", "/a/b", "../../a/b", clinic + "/a/b", clinic + "/../a/b"} {
		for c, want := range map[*Credentials]string{nil: clinic + "/a/b", sameBucket: clinic + "/a/b", otherBucket: key} {
			if got := u.Key(clinic+"--talk", c, key); got != want || u.Key("talk", c, key) != key {
				t.Errorf("%s in %+v is %s, want %s", key, c, got, want)
			}
		}
	}

	for key, isRefused := range map[string]bool{clinic: true, "/x/../" + strings.ToUpper(clinic) + "/a": true, "team_performance/a": false} {
		if err := u.CheckKeys("talk", nil, key); errors.Is(err, component.ErrFilePath) != isRefused || u.CheckKeys("talk", otherBucket, key) != nil {
			t.Errorf("%s without a project: %v", key, err)
		}
	}
}

func TestBucketOfAProjectNeedsAnAllowedAddress(t *testing.T) {
	s, root := newFakeStore(t), t.TempDir()
	n := startNode(t, Options{Root: root})
	for _, endpoint := range []string{s.target.Endpoint, s.target.Endpoint + "/path/", strings.Replace(s.target.Endpoint, "127.0.0.1", "localhost", 1)} {
		c := &Credentials{Endpoint: endpoint, Region: "us-east-1", Bucket: "media", AccessKeyID: "id", SecretAccessKey: "secret"}
		_, err := n.CheckBucket(clinic+"--talk", component.Output{}, "s3", c, "")
		if !errors.Is(err, component.ErrS3Settings) || !strings.Contains(err.Error(), allowVariable) {
			t.Errorf("%s: %v", endpoint, err)
		}
	}

	// An upload does not depend on the probe, and neither does one that a later start resumes.
	up, err := n.Begin(root+"/folder/a", Entry{Room: clinic + "--talk", Kind: KindSegments, Target: &s.target})
	if err != nil {
		t.Fatal(err)
	}
	resumed := n.newUpload(up.journal)
	if _, err := resumed.read(); err != nil {
		t.Fatal(err)
	}
	object := Object{Key: "a.ts", Data: []byte("media")}
	for _, up := range []*Upload{up, resumed} {
		if _, err := up.Send(t.Context(), object, Condition{}); !errors.Is(err, addressrule.ErrForbidden) || s.count("") > 0 {
			t.Errorf("%d requests have reached the store: %v", s.count(""), err)
		}
	}

	allowing := startNode(t, Options{Allow: addressrule.Rule{Prefixes: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}}})
	up, err = allowing.Begin(t.TempDir(), Entry{Room: clinic + "--talk", Kind: KindSegments, Target: &s.target})
	if err == nil {
		_, err = up.Send(t.Context(), object, Condition{})
	}
	if err != nil || s.contents()["a.ts"] != "media" {
		t.Errorf("an allowed store has %v: %v", s.contents(), err)
	}
}
