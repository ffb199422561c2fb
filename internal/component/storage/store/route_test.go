package store

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"

	"github.com/fjord-media/fjord/internal/component"

	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// network models what lies between a node and its store. It opens no socket.
type network func(r *http.Request) (*http.Response, error)

func (n network) RoundTrip(r *http.Request) (*http.Response, error) { return n(r) }

// serve passes a request to the store, which knows the bucket only in the path.
func (s *fakeStore) serve(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	if strings.HasPrefix(r.URL.Host, "media.") {
		r.URL.Path = "/media" + r.URL.Path
	}
	if r.Body == nil {
		r.Body = http.NoBody
	}
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r)
	return w.Result(), nil
}

func refusal(r *http.Request, status int, code string) *http.Response {
	w := httptest.NewRecorder()
	w.WriteHeader(status)
	if r.Method != http.MethodHead && code != "" {
		fmt.Fprintf(w, "<Error><Code>%s</Code><Message>from the test</Message></Error>", code)
	}
	return w.Result()
}

// uploadsThrough expects the check of a request to pass, and a stream to arrive at the first attempt.
func (s *fakeStore) uploadsThrough(t *testing.T, n network) {
	t.Helper()
	s.target.transport = n
	warning, err := CheckTarget(component.Output{}, "s3", &s.target, "")
	if warning != "" || err != nil {
		t.Fatalf("the check: %q %v", warning, err)
	}

	node := startNode(t, Options{Environment: &s.target})
	node.record("one", Entry{Kind: kindHLS}, streamFiles(1))
	node.uploaded()
	s.expect(t, map[string]map[string]string{"r": streamFiles(1)})
	if s.writeOnly {
		return
	}

	sizes, err := node.ListUploaded(t.Context(), "s3://media/r")
	if err != nil || sizes["index.m3u8"] == 0 {
		t.Errorf("the list: %v %v", sizes, err)
	}
	file, _, err := node.OpenUploaded(t.Context(), "s3://media/r", "segment_1.m4s")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	text, err := io.ReadAll(file)
	if string(text) != "segment 1" {
		t.Errorf("the download: %q %v", text, err)
	}
}

func withBothPolicies(t *testing.T, name string, test func(*testing.T, *fakeStore)) {
	for _, writeOnly := range []bool{false, true} {
		t.Run(fmt.Sprintf("%s, write-only %v", name, writeOnly), func(t *testing.T) {
			t.Parallel()
			s := newFakeStore(t)
			s.writeOnly = writeOnly
			test(t, s)
		})
	}
}

func TestOnlyOneOfAmazonsHostsWorks(t *testing.T) {
	const plain, dualStack = "s3.eu-west-1.amazonaws.com", "s3.dualstack.eu-west-1.amazonaws.com"
	drop := func(r *http.Request) (*http.Response, error) {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	noRoute := func(*http.Request) (*http.Response, error) { return nil, syscall.ENETUNREACH }
	deny := func(r *http.Request) (*http.Response, error) { return refusal(r, 403, "AccessDenied"), nil }

	for name, c := range map[string]struct {
		endpoint, region, works string
		other                   network
	}{
		"a firewall admits the endpoint":          {plain, "eu-west-1", plain, drop},
		"the same without a region":               {plain, defaultRegion, plain, drop},
		"the same without an endpoint":            {"", "eu-west-1", plain, drop},
		"a policy admits the endpoint":            {plain, "eu-west-1", plain, deny},
		"only IPv6":                               {plain, "eu-west-1", dualStack, noRoute},
		"only IPv6, without an endpoint":          {"", "eu-west-1", dualStack, noRoute},
		"only IPv6, with the dual-stack endpoint": {dualStack, "eu-west-1", dualStack, noRoute},
		"a firewall admits the dual-stack name":   {plain, "eu-west-1", dualStack, drop},
	} {
		withBothPolicies(t, name, func(t *testing.T, s *fakeStore) {
			s.target.Endpoint = c.endpoint
			s.target.Region = c.region
			s.uploadsThrough(t, func(r *http.Request) (*http.Response, error) {
				if r.URL.Host != "media."+c.works {
					return c.other(r)
				}
				return s.serve(r)
			})
		})
	}

	withBothPolicies(t, "a policy admits the dual-stack name", func(t *testing.T, s *fakeStore) {
		s.target.Endpoint = plain
		s.target.Region = "eu-west-1"
		s.uploadsThrough(t, func(r *http.Request) (*http.Response, error) {
			if r.URL.Host != "media."+dualStack {
				return deny(r)
			}
			return s.serve(r)
		})
	})
}

// LiveKit's egress has defaultRegion if its request has none.
func TestBucketInAnotherRegion(t *testing.T) {
	amazon := func(s *fakeStore, namesRegion bool) network {
		return func(r *http.Request) (*http.Response, error) {
			if r.URL.Query().Has("location") {
				w := httptest.NewRecorder()
				fmt.Fprint(w, "<LocationConstraint>eu-west-1</LocationConstraint>")
				return w.Result(), nil
			}
			if strings.Contains(r.URL.Host, ".eu-west-1.") && strings.Contains(r.Header.Get("Authorization"), "/eu-west-1/") {
				return s.serve(r)
			}

			response := refusal(r, 301, "PermanentRedirect")
			if namesRegion {
				response.Header.Set("X-Amz-Bucket-Region", "eu-west-1")
			}
			return response, nil
		}
	}
	for name, namesRegion := range map[string]bool{"the redirect names it": true, "it takes a request": false} {
		withBothPolicies(t, name, func(t *testing.T, s *fakeStore) {
			s.target.Endpoint = ""
			s.uploadsThrough(t, amazon(s, namesRegion))
		})
	}

	s := newFakeStore(t)
	s.target.Endpoint = ""
	s.target.Region = "us-west-2"
	s.target.transport = amazon(s, true)
	_, err := CheckTarget(component.Output{}, "s3", &s.target, "")
	if !strings.Contains(fmt.Sprint(err), "s3.region was rejected") {
		t.Errorf("a region that the user has chosen: %v", err)
	}
}

func TestStoreWithOnlyVirtualHosts(t *testing.T) {
	store := func(s *fakeStore, status int, code string) network {
		s.target.Endpoint = "https://cos.example.com"
		return func(r *http.Request) (*http.Response, error) {
			if r.URL.Host != "media.cos.example.com" {
				return refusal(r, status, code), nil
			}
			return s.serve(r)
		}
	}
	for code, status := range map[string]int{"PathStyleDomainForbidden": 403, "PathStyleRequestNotAllowed": 400, "": 404} {
		withBothPolicies(t, fmt.Sprint(status, code), func(t *testing.T, s *fakeStore) { s.uploadsThrough(t, store(s, status, code)) })
	}

	s := newFakeStore(t)
	s.uploadsThrough(t, store(s, 403, "AccessDenied"))

	s.failAll(403, "InvalidAccessKeyId")
	s.target.transport = store(s, 403, "PathStyleDomainForbidden")
	_, err := CheckTarget(component.Output{}, "s3", &s.target, "")
	if !strings.Contains(fmt.Sprint(err), "s3.accessKeyId was rejected") {
		t.Errorf("a wrong key: %v", err)
	}
}

func TestStoreWithoutVirtualHostsGetsNoUploadThere(t *testing.T) {
	for name, subdomain := range map[string]network{
		"no such name": func(*http.Request) (*http.Response, error) { return nil, syscall.ENOENT },
		"a 404 page":   func(r *http.Request) (*http.Response, error) { return refusal(r, 404, ""), nil },
		"a website":    func(r *http.Request) (*http.Response, error) { return refusal(r, 200, ""), nil },
		"the store":    func(r *http.Request) (*http.Response, error) { return refusal(r, 404, "NoSuchBucket"), nil },
	} {
		withBothPolicies(t, name, func(t *testing.T, s *fakeStore) {
			s.target.Endpoint = "https://minio.example.com"
			s.uploadsThrough(t, func(r *http.Request) (*http.Response, error) {
				if r.URL.Host == "minio.example.com" {
					return s.serve(r)
				}
				if r.URL.Path != "/"+probeKey {
					t.Errorf("%s %s", r.Method, r.URL)
				}
				return subdomain(r)
			})
		})
	}

	s := newFakeStore(t)
	s.target.Endpoint = "http://storage:9000"
	s.writeOnly = true
	s.uploadsThrough(t, func(r *http.Request) (*http.Response, error) {
		if r.URL.Host != "storage:9000" {
			t.Errorf("a signed request has gone to %s", r.URL.Host)
		}
		return s.serve(r)
	})
}

// With a hop limit of 1, the token's response does not reach a container, and requests without a token get 401.
func TestRoleBehindAHopLimit(t *testing.T) {
	metadata := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			<-r.Context().Done()
			return
		}
		w.WriteHeader(http.StatusUnauthorized)
	}))
	defer metadata.Close()
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", metadata.URL)
	for _, name := range []string{"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_WEB_IDENTITY_TOKEN_FILE"} {
		t.Setenv(name, "")
	}

	s := newFakeStore(t)
	n := startNode(t, Options{Environment: &Target{Endpoint: s.target.Endpoint, Region: defaultRegion, Bucket: "media", Role: Role(defaultRegion)}})
	n.CheckEnvironment("")
	wait.For(t, "the fault is known", func() bool { return n.EnvironmentFault() != nil })

	text := n.EnvironmentFault().Error()
	if !strings.HasPrefix(text, "the credentials of the role (FJ_S3_USE_ROLE) could not be read: 401") || !strings.Contains(text, "hop limit of 2") {
		t.Error(text)
	}
}
