package store

import (
	"cmp"
	"context"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/minio/minio-go/v7"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/jwt"

	"github.com/fjord-media/fjord/internal/component"
)

const (
	googleTokenURL = "https://oauth2.googleapis.com/token" //nolint:gosec // an address
	googleScope    = "https://www.googleapis.com/auth/devstorage.read_write"
	// maxAccountSize is five times the size of the files that Google makes.
	maxAccountSize = 12 << 10
	// codeNoToken is the code of an error response from the server of tokens.
	codeNoToken = "NoToken"
)

var googleBucketName = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{1,220}[a-z0-9]$`)

// GoogleURLs are set by the operator, never by a request. "" is Google's.
type GoogleURLs struct{ Token, Storage string }

// Google is the part of a Target in Google Cloud Storage.
type Google struct {
	Account string `json:"-"` // a service account's JSON

	urls GoogleURLs
}

// config reads the key of the account. It ignores the URLs there. Its errors repeat nothing of the text.
func (g Google) config() (*jwt.Config, error) {
	if component.IsSealed(g.Account) {
		return nil, component.ErrSealed
	}
	if len(g.Account) > maxAccountSize {
		return nil, fmt.Errorf("has more than %d bytes", maxAccountSize)
	}

	var account struct {
		Type  string `json:"type"`
		Email string `json:"client_email"`
		Key   string `json:"private_key"`
		KeyID string `json:"private_key_id"`
	}
	err := json.Unmarshal([]byte(strings.TrimPrefix(g.Account, "\ufeff")), &account)
	switch {
	case err != nil:
		return nil, errors.New("is not a JSON object: pass the content of the service account's key file, not its path or Base64")
	case account.Type != "service_account":
		return nil, errors.New("must have the type service_account")
	case account.Email == "":
		return nil, errors.New("has no client_email")
	}

	key := []byte(strings.ReplaceAll(account.Key, `\n`, "\n")) // a key from an environment variable is often escaped twice
	block, _ := pem.Decode(key)
	if block == nil {
		return nil, errors.New("has no private_key in PEM")
	}
	parsed, _ := x509.ParsePKCS8PrivateKey(block.Bytes)
	if _, isRSA := parsed.(*rsa.PrivateKey); !isRSA {
		return nil, errors.New("has a damaged private_key")
	}

	tokenURL := cmp.Or(g.urls.Token, googleTokenURL)
	return &jwt.Config{Email: account.Email, PrivateKey: key, PrivateKeyID: account.KeyID, Scopes: []string{googleScope}, TokenURL: tokenURL}, nil
}

func (g Google) validate(bucket string) *settingError {
	if !googleBucketName.MatchString(bucket) {
		return &settingError{"bucket", errors.New("must be a name of 3 to 222 lower-case letters, digits, dots, hyphens and underscores, without gs:// or a path")}
	}
	if _, err := g.config(); err != nil {
		return &settingError{"credentials", err}
	}
	return nil
}

func fetchToken(ctx context.Context, account *jwt.Config) (*oauth2.Token, error) {
	client := &http.Client{Transport: contextTransport{ctx}}
	token, err := account.TokenSource(context.WithValue(ctx, oauth2.HTTPClient, client)).Token()

	refusal, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok {
		return token, err
	}
	var body struct {
		Description string `json:"error_description"`
	}
	_ = json.Unmarshal(refusal.Body, &body) // a proxy may respond with other text
	return nil, minio.ErrorResponse{StatusCode: refusal.Response.StatusCode, Code: codeNoToken, Message: cmp.Or(body.Description, refusal.Response.Status)}
}

// contextTransport lets a deadline end the request for a token, which the library makes without a context.
type contextTransport struct{ ctx context.Context } //nolint:containedctx // it lives for one request

func (t contextTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	return http.DefaultTransport.RoundTrip(r.WithContext(t.ctx))
}
