package testkit

import (
	"cmp"
	"crypto"
	"crypto/md5"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

// GoogleStorage is a model of Google's server of tokens and of Cloud Storage's JSON API, with the bucket
// BucketName. It checks signatures, tokens, checksums, preconditions and the ranges of resumable uploads.
type GoogleStorage struct {
	URL, TokenURL string
	Account       string // the JSON of the service account that may write

	key      *rsa.PrivateKey
	mu       sync.Mutex
	token    string
	objects  map[string]GoogleObject
	sessions map[string]*googleSession
	writes   int
	before   func(http.ResponseWriter, *http.Request) (handled bool)
}

// GoogleObject is a stored object.
type GoogleObject struct {
	Name         string `json:"name"`
	MD5          string `json:"md5Hash"`
	ContentType  string `json:"contentType"`
	CacheControl string `json:"cacheControl,omitempty"`
	Generation   string `json:"generation,omitempty"`
	Data         []byte `json:"-"`

	Metadata map[string]string `json:"metadata,omitempty"`
}

type googleSession struct {
	object     GoogleObject
	generation string // that the object must have; "0": none, "": any
	end        bool
}

const (
	googleEmail = "egress@project.iam.gserviceaccount.com"
	// googleBlock is the unit in which a session keeps data.
	googleBlock = 256 << 10
)

// StartGoogleStorage starts one on loopback.
func StartGoogleStorage(t testing.TB) *GoogleStorage {
	t.Helper()
	g := &GoogleStorage{token: rand.Text(), objects: map[string]GoogleObject{}, sessions: map[string]*googleSession{}}
	g.Account, g.key = NewGoogleAccount(t)

	server := httptest.NewServer(g)
	t.Cleanup(server.Close)
	g.URL, g.TokenURL = server.URL, server.URL+"/token"
	return g
}

// NewGoogleAccount makes a key file as Google writes it. Nothing listens at its token_uri.
func NewGoogleAccount(t testing.TB) (string, *rsa.PrivateKey) {
	t.Helper()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}

	text, _ := json.MarshalIndent(map[string]string{ //nolint:gosec // the key is made above
		"type": "service_account", "project_id": "project", "private_key_id": "0123", "client_email": googleEmail,
		"private_key": string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})),
		"token_uri":   "http://127.0.0.1:1/token", "universe_domain": "googleapis.com",
	}, "", "  ")
	return string(text), key
}

// Object has no Name if it is absent.
func (g *GoogleStorage) Object(name string) GoogleObject {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.objects[name]
}

// Download writes all objects into a new folder.
func (g *GoogleStorage) Download(t testing.TB) (folder string) {
	t.Helper()
	g.mu.Lock()
	defer g.mu.Unlock()

	folder = t.TempDir()
	for key, object := range g.objects {
		name := filepath.Join(folder, key)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, object.Data, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	return folder
}

// Intercept lets a function see each request first, and respond to it or change it.
func (g *GoogleStorage) Intercept(before func(http.ResponseWriter, *http.Request) (handled bool)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.before = before
}

// Expire ends all tokens and upload sessions.
func (g *GoogleStorage) Expire() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.token = rand.Text()
	clear(g.sessions)
}

// ServeHTTP serves one request at a time.
func (g *GoogleStorage) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	g.mu.Lock()
	defer g.mu.Unlock()

	name, isRead := strings.CutPrefix(r.URL.Path, "/storage/v1/b/"+BucketName+"/o/")
	isUpload := r.URL.Path == "/upload/storage/v1/b/"+BucketName+"/o"
	switch {
	case g.before != nil && g.before(w, r):
	case r.URL.Path == "/token":
		g.grant(w, r)
	case r.Header.Get("Authorization") != "Bearer "+g.token:
		googleError(w, http.StatusUnauthorized, "Invalid Credentials")
	case isRead && g.objects[name].Name == "":
		googleError(w, http.StatusNotFound, "No such object: "+BucketName+"/"+name)
	case isRead && r.URL.Query().Get("alt") == "media":
		w.Header().Set("X-Goog-Generation", g.objects[name].Generation)
		_, _ = w.Write(g.objects[name].Data)
	case isRead:
		_ = json.NewEncoder(w).Encode(g.objects[name])
	case !isUpload:
		googleError(w, http.StatusNotFound, "The specified bucket does not exist.")
	case r.Method == http.MethodPut:
		g.continueSession(w, r)
	case r.URL.Query().Get("uploadType") == "resumable":
		g.beginSession(w, r)
	default:
		googleError(w, http.StatusNotImplemented, "The model has only resumable uploads.")
	}
}

func googleError(w http.ResponseWriter, status int, message string) {
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]any{"error": map[string]any{"code": status, "message": message}})
}

func (g *GoogleStorage) grant(w http.ResponseWriter, r *http.Request) {
	if !g.accepts(r.FormValue("assertion")) || r.FormValue("grant_type") != "urn:ietf:params:oauth:grant-type:jwt-bearer" {
		w.WriteHeader(http.StatusBadRequest)
		_, _ = io.WriteString(w, `{"error":"invalid_grant","error_description":"Invalid JWT Signature."}`)
		return
	}
	_ = json.NewEncoder(w).Encode(map[string]any{"access_token": g.token, "expires_in": 3599, "token_type": "Bearer"})
}

// accepts checks the RS256 signature and the claims of a JWT.
func (g *GoogleStorage) accepts(assertion string) bool {
	parts := strings.Split(assertion, ".")
	if len(parts) != 3 {
		return false
	}

	digest := sha256.Sum256([]byte(parts[0] + "." + parts[1]))
	signature, _ := base64.RawURLEncoding.DecodeString(parts[2])
	text, _ := base64.RawURLEncoding.DecodeString(parts[1])
	var claims struct {
		Iss, Aud, Scope string
		Exp             int64
	}
	if rsa.VerifyPKCS1v15(&g.key.PublicKey, crypto.SHA256, digest[:], signature) != nil || json.Unmarshal(text, &claims) != nil {
		return false
	}

	mayWrite := claims.Scope == "https://www.googleapis.com/auth/devstorage.read_write"
	return mayWrite && claims.Iss == googleEmail && claims.Aud == g.TokenURL && claims.Exp > time.Now().Unix()
}

func (g *GoogleStorage) store(w http.ResponseWriter, object GoogleObject, generation string) (stored bool) {
	digest := md5.Sum(object.Data)
	switch {
	case object.Name == "" || object.MD5 != base64.StdEncoding.EncodeToString(digest[:]):
		googleError(w, http.StatusBadRequest, "Provided MD5 hash doesn't match calculated MD5 hash.")
	case generation != "" && generation != cmp.Or(g.objects[object.Name].Generation, "0"):
		googleError(w, http.StatusPreconditionFailed, "At least one of the pre-conditions you specified did not hold.")
	default:
		g.writes++
		object.Generation = fmt.Sprint(g.writes)
		g.objects[object.Name] = object
		_ = json.NewEncoder(w).Encode(object)
		return true
	}
	return false
}

func (g *GoogleStorage) beginSession(w http.ResponseWriter, r *http.Request) {
	s := &googleSession{generation: r.URL.Query().Get("ifGenerationMatch")}
	_ = json.NewDecoder(r.Body).Decode(&s.object) // without a name, store refuses it

	id := rand.Text()
	g.sessions[id] = s
	w.Header().Set("Location", g.URL+r.URL.RequestURI()+"&upload_id="+id)
}

func (g *GoogleStorage) continueSession(w http.ResponseWriter, r *http.Request) {
	s := g.sessions[r.URL.Query().Get("upload_id")]
	if s == nil {
		googleError(w, http.StatusNotFound, "No such upload")
		return
	}
	if s.end {
		_ = json.NewEncoder(w).Encode(s.object)
		return
	}

	span := r.Header.Get("Content-Range")
	if span == fmt.Sprint("bytes */", len(s.object.Data)) {
		s.end = g.store(w, s.object, s.generation)
		return
	}
	if !strings.HasPrefix(span, "bytes */") {
		var first, last, size int
		if _, err := fmt.Sscanf(span, "bytes %d-%d/%d", &first, &last, &size); err != nil || first != len(s.object.Data) {
			googleError(w, http.StatusServiceUnavailable, "Invalid request. The upload offset is not the size that has been uploaded.")
			return
		}

		data, _ := io.ReadAll(r.Body) // an interrupted request leaves its whole blocks
		if first+len(data) == size {
			s.object.Data = append(s.object.Data, data...)
			s.end = g.store(w, s.object, s.generation)
			return
		}
		s.object.Data = append(s.object.Data, data[:len(data)/googleBlock*googleBlock]...)
	}

	if len(s.object.Data) > 0 {
		w.Header().Set("Range", fmt.Sprintf("bytes=0-%d", len(s.object.Data)-1))
	}
	w.WriteHeader(http.StatusPermanentRedirect)
}
