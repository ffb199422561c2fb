package cli

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"syscall"

	"github.com/fjord-media/fjord/internal/config"
)

// maxAnswer bounds what is read of an answer.
const maxAnswer = 16 << 20

// plainToTLS is how net/http responds to a request without TLS on an HTTPS port.
const plainToTLS = "Client sent an HTTP request to an HTTPS server"

// askServer makes a request to the server of this machine. A status other than
// want is an error that shows the answer.
func askServer(ctx context.Context, cfg config.Config, method, path string, body []byte, want int) ([]byte, error) {
	response, err := callServer(ctx, cfg, method, path, body, want)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	return readAnswer(response)
}

// callServer is askServer for a body of any size, which the caller closes.
func callServer(ctx context.Context, cfg config.Config, method, path string, body []byte, want int) (*http.Response, error) {
	request, err := newRequest(ctx, method, serverURL(cfg)+path, string(cfg.ServerAPIToken), body)
	if err != nil {
		return nil, err
	}
	response, err := sendToServer(cfg, request)
	if err != nil || response.StatusCode == want {
		return response, err
	}
	return nil, refusalOf(cfg, response)
}

// sendToServer returns the response of this machine's server, whatever its status.
func sendToServer(cfg config.Config, request *http.Request) (*http.Response, error) {
	transport := &http.Transport{DisableKeepAlives: true} // no proxy: it is ourselves
	if cfg.ACME.Used() || cfg.HTTPS == config.HTTPSSelfSigned {
		// The certificate may be missing, or readable only by the server's user. The connection
		// does not leave this machine, so it is as safe as the one without TLS.
		transport.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: true} //nolint:gosec // see above
	} else if cfg.TLS() {
		pinned, err := pinnedTLS(cfg.SSLCertPath)
		if err != nil {
			return nil, err
		}
		transport.TLSClientConfig = pinned
	}
	response, err := transport.RoundTrip(request) // no client: it would follow redirects, with the token
	if errors.Is(err, syscall.ECONNREFUSED) {
		advice := cmp.Or(serviceAdvice(cfg), "Is the server using other settings? Try --env-file, --port or --domain.")
		return nil, &otherSettingsError{fmt.Sprintf("Nothing on port %d. %s", cfg.Port, advice), err}
	}
	return response, err
}

// refusalOf reads and closes a response with an unexpected status.
func refusalOf(cfg config.Config, response *http.Response) error {
	status := response.StatusCode
	defer func() { _ = response.Body.Close() }()
	answer, err := readAnswer(response)
	if err != nil {
		return err
	}
	err = &statusError{status, answer}
	if status == http.StatusUnauthorized {
		advice := cmp.Or(serviceAdvice(cfg), "Is it using another one? Try --server-api-token.")
		return &otherSettingsError{fmt.Sprintf("The server on port %d refuses the token. %s", cfg.Port, advice), err}
	}
	if status == http.StatusBadRequest && bytes.HasPrefix(answer, []byte(plainToTLS)) {
		advice := cmp.Or(serviceAdvice(cfg), "Give this command its variables (--env-file), with FJ_DOMAIN or FJ_SSL_CERT_PATH.")
		return &otherSettingsError{fmt.Sprintf("The server on port %d uses HTTPS. %s", cfg.Port, advice), err}
	}
	return err
}

// statusError is a response with an unexpected status.
type statusError struct {
	status int
	body   []byte
}

func (e *statusError) Error() string {
	return fmt.Sprintf("status %d %s: %s", e.status, http.StatusText(e.status), e.body)
}

// message is the API's own text, or "" if the response has none, as for an unknown route.
func (e *statusError) message() string {
	var body struct{ Errors string }
	_ = json.Unmarshal(e.body, &body)
	return body.Errors
}

// dataOf reads what an answer of the API has in its envelope; err is that of the request.
func dataOf[T any](answer []byte, err error) (T, error) {
	var body struct{ Data T }
	if err == nil {
		err = json.Unmarshal(answer, &body)
	}
	return body.Data, err
}

// fetch makes one request and returns its answer, whatever the status.
func fetch(ctx context.Context, transport *http.Transport, method, url, token string, body []byte) (answer []byte, status int, err error) {
	response, err := roundTrip(ctx, transport, method, url, token, body)
	if err != nil {
		return nil, 0, err
	}
	defer func() { _ = response.Body.Close() }()
	answer, err = readAnswer(response)
	return answer, response.StatusCode, err
}

func readAnswer(response *http.Response) ([]byte, error) {
	return io.ReadAll(io.LimitReader(response.Body, maxAnswer))
}

func roundTrip(ctx context.Context, transport *http.Transport, method, url, token string, body []byte) (*http.Response, error) {
	request, err := newRequest(ctx, method, url, token, body)
	if err != nil {
		return nil, err
	}
	return transport.RoundTrip(request) // no client: it would follow redirects, with the token
}

func newRequest(ctx context.Context, method, url, token string, body []byte) (*http.Request, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	if len(body) > 0 {
		request.Header.Set("Content-Type", "application/json")
	}
	return request, nil
}

// otherSettingsError says which setting of a tool is probably not the server's: most
// who see it have not loaded the server's variables.
type otherSettingsError struct {
	text  string
	cause error
}

func (e *otherSettingsError) Error() string { return e.text }
func (e *otherSettingsError) Unwrap() error { return e.cause }
