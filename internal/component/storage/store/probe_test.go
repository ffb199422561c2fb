package store

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

func TestCheckTarget(t *testing.T) {
	s := newFakeStore(t)
	check := func(field string, value any) (string, error) {
		fields := map[string]any{"endpoint": s.target.Endpoint, "region": "us-east-1", "bucket": "media", "accessKeyId": "id", "secretAccessKey": "secret"}
		fields[field] = value
		return CheckTarget(component.Output{}, "s3", component.Decode(fields, &Credentials{}).Target(), "")
	}
	for field, values := range map[string][]string{
		"endpoint":        {s.target.Endpoint + "/path", "ftp://127.0.0.1", "http://user:hunter2@127.0.0.1", "http://", "127.0.0.1:99999", "http://a b", s.target.Endpoint + "?a"},
		"bucket":          {"", "ab", "s3://media", "media/sub", "a b c", "..", "127.0.0.1", strings.Repeat("a", 64)},
		"region":          {"US East (Ohio)", "a/b"},
		"accessKeyId":     {"", "a\r\nb"},
		"secretAccessKey": {" "},
		"sessionToken":    {"a\x00", strings.Repeat("a", 20<<10)},
	} {
		for _, value := range values {
			if _, err := check(field, value); !errors.Is(err, component.ErrS3Settings) || !strings.Contains(err.Error(), "s3."+field+" ") || strings.Contains(err.Error(), "hunter2") {
				t.Errorf("%s %.40q: %v", field, value, err)
			}
		}
	}
	if s.count("") > 0 {
		t.Error("invalid settings have reached the store")
	}
	untrusted := httptest.NewTLSServer(s)
	defer untrusted.Close()
	for endpoint, cause := range map[string]string{strings.TrimPrefix(s.target.Endpoint, "http://"): "must begin with http://", untrusted.URL: "has a certificate"} {
		if _, err := check("endpoint", endpoint); !strings.Contains(fmt.Sprint(err), "s3.endpoint "+cause) {
			t.Errorf("%s: %v", endpoint, err)
		}
	}
	s.set(func() { s.writeOnly = true })
	for field, value := range map[string]any{"endpoint": " " + strings.ToUpper(s.target.Endpoint) + "/\n", "bucket": "media\r\n", "sessionToken": nil} {
		if warning, err := check(field, value); warning != "" || err != nil {
			t.Errorf("%s %q: %s %v", field, value, warning, err)
		}
	}
	for code, field := range map[string]string{
		"InvalidAccessKeyId": "accessKeyId", "SignatureDoesNotMatch": "secretAccessKey", "NoSuchBucket": "bucket", "ExpiredToken": "sessionToken",
		"AuthorizationHeaderMalformed": "region",
	} {
		s.failAll(403, code)
		if _, err := check("", nil); !strings.Contains(fmt.Sprint(err), "s3."+field+" was rejected by the store ("+code) {
			t.Errorf("%s: %v", code, err)
		}
	}
	s.failAll(503, "ServiceUnavailable")
	if warning, err := check("", nil); !strings.Contains(warning, "unreachable") || err != nil {
		t.Errorf("during an outage: %q %v", warning, err)
	}
}

func TestCheckPrefix(t *testing.T) {
	for prefix, valid := range map[string]bool{
		"": true, "a/b/": true, "/a": true, "a/../b": true, "..a": true, "Aufnahmen 2026/März": true,
		"..": false, "../other": false, "a/../../b": false, "a\nb": false, "s3://media/a": false, strings.Repeat("a", 513): false,
	} {
		if err := CheckPrefix(prefix); (err == nil) != valid {
			t.Errorf("%.40q: %v", prefix, err)
		}
	}
}

func TestEnvironmentFaultNamesTheVariable(t *testing.T) {
	s := newFakeStore(t)
	s.failAll(404, "NoSuchBucket")
	n := startNode(t, Options{Environment: &s.target})
	n.CheckEnvironment("")
	wait.For(n.t, "the fault is known", func() bool { return strings.HasPrefix(fmt.Sprint(n.EnvironmentFault()), "FJ_S3_BUCKET was rejected") })
}

// TestRole points every kind of lookup at a server of its own.
func TestRole(t *testing.T) {
	expiry := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.FormValue("WebIdentityToken") == "identity":
			fmt.Fprintf(w, `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleWithWebIdentityResult><Credentials>
<AccessKeyId>role</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>token</SessionToken><Expiration>%s</Expiration>
</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>`, expiry)
		case r.URL.Path == "/latest/api/token", r.URL.Path == "/latest/meta-data/iam/security-credentials/":
			fmt.Fprint(w, "name")
		default:
			fmt.Fprintf(w, `{"Code":"Success","AccessKeyId":"role","SecretAccessKey":"s","Token":"token","Expiration":%q}`, expiry)
		}
	}))
	defer provider.Close()
	identity := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(identity, []byte("identity"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, variables := range map[string]map[string]string{
		"instance":     {},
		"container":    {"AWS_CONTAINER_CREDENTIALS_FULL_URI": provider.URL + "/credentials"},
		"web identity": {"AWS_WEB_IDENTITY_TOKEN_FILE": identity, "AWS_ROLE_ARN": "arn:aws:iam::1:role/r"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", provider.URL+"/")
			t.Setenv("AWS_ENDPOINT_URL_STS", provider.URL)
			for _, name := range []string{"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN"} {
				t.Setenv(name, variables[name])
			}
			s := newFakeStore(t)
			n := startNode(t, Options{Environment: &Target{Endpoint: s.target.Endpoint, Region: "us-east-1", Bucket: "media", Role: Role("us-east-1")}})
			n.record("one", Entry{Kind: "recording"}, map[string]string{"a.mp4": "a"})
			n.uploaded()
			s.set(func() {
				if !strings.Contains(s.headers.Get("Authorization"), "Credential=role/") || s.headers.Get("X-Amz-Security-Token") != "token" {
					t.Error(s.headers)
				}
			})
		})
	}
}

func TestOnlyKnownResponsesPassTheProbe(t *testing.T) {
	const passes, outage = "", "unreachable"
	for _, c := range []struct {
		status     int
		code, want string
	}{
		{404, "NoSuchKey", passes}, {403, "AccessDenied", passes},
		{429, "TooManyRequests", outage}, {408, "Timeout", outage}, {400, "RequestTimeout", outage},
		{401, "Unauthorized", "was rejected by the store (Unauthorized: from the test)"},
		{400, "InvalidRegionName", "(InvalidRegionName: "}, {403, "RequestTimeTooSkewed", "(RequestTimeTooSkewed: "}, {403, "AllAccessDisabled", "(AllAccessDisabled: "},
	} {
		s := newFakeStore(t)
		s.failAll(c.status, c.code)
		warning, err := CheckTarget(component.Output{}, "s3", &s.target, "")
		isRefusal := c.want != passes && c.want != outage
		if errors.Is(err, component.ErrS3Settings) != isRefusal || (warning != "") != (c.want == outage) || !strings.Contains(fmt.Sprint(warning, err), c.want) {
			t.Errorf("%+v: %q, %v", c, warning, err)
		}
		if isRefusal && !strings.Contains(fmt.Sprint(err), ": s3 was rejected") {
			t.Errorf("%+v: %v", c, err)
		}

		fault := probeEnvironment(t.Context(), s.target, "")
		if (fault == nil) != (c.want == passes) || !strings.Contains(fmt.Sprint(fault), c.want) {
			t.Errorf("%+v, for the node's bucket: %v", c, fault)
		}
	}
}

func TestGoogleMayDenyTheProbe(t *testing.T) {
	g := testkit.StartGoogleStorage(t)
	target := New(t.Context(), googleOptions(g)).Foreign(googleOption("media", g.Account))
	for status, passes := range map[int]bool{http.StatusForbidden: true, http.StatusNotFound: true, http.StatusUnauthorized: false} {
		g.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
			if r.Method == http.MethodGet {
				w.WriteHeader(status)
			}
			return r.Method == http.MethodGet
		})
		if warning, err := CheckTarget(component.Output{}, "s3", target, ""); (err == nil) != passes || warning != "" {
			t.Errorf("%d: %q, %v", status, warning, err)
		}
	}
}

func TestProbeCostsARunningCallNoMedia(t *testing.T) {
	ofTrack := component.Options{component.KeepExistingOption: true, component.SelectionOption: "{}"}
	for name, c := range map[string]struct {
		options component.Options
		wait    time.Duration
	}{
		"a request for a track": {component.Options{component.SelectionOption: "{}"}, probeTimeout},
		"a new room":            {component.Options{component.KeepExistingOption: true}, probeTimeout},
		"a new track":           {ofTrack, trackProbeTimeout},
		"a move":                {component.Options{component.RestoredOption: true}, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			target := Target{Endpoint: "http://127.0.0.1:1", Region: "r", Bucket: "media", AccessKeyID: "id", SecretAccessKey: "secret"}
			target.transport = network(func(r *http.Request) (*http.Response, error) {
				<-r.Context().Done()
				return nil, r.Context().Err()
			})
			began := time.Now()
			warning, err := CheckTarget(component.Decode(c.options, component.Output{}), "s3", &target, "")
			if err != nil || time.Since(began) != c.wait || (warning != "") != (c.wait == probeTimeout) {
				t.Errorf("%s, with a store that hangs: after %s, %q, %v", name, time.Since(began), warning, err)
			}

			target.transport = network(func(r *http.Request) (*http.Response, error) { return refusal(r, 401, "Unauthorized"), nil })
			if _, err := CheckTarget(component.Decode(c.options, component.Output{}), "s3", &target, ""); (err != nil) != (c.wait > 0) {
				t.Errorf("%s, with a wrong key: %v", name, err)
			}
		})
	}
}
