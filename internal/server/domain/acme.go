package domain

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"

	"github.com/fjord-media/fjord/internal/base/textfile"
	"github.com/fjord-media/fjord/internal/config"
)

// order is one request for a certificate, validated by one type of challenge.
type order struct {
	request   *x509.CertificateRequest
	replaces  *x509.Certificate // nil: the first certificate
	challenge string
	solver    acmez.Solver
	accounts  accounts
}

// addressProfile is the only profile in which Let's Encrypt certifies an address. Other CAs may have none.
const addressProfile = "shortlived"

var errInternalName = errors.New("the name does not qualify for a public certificate")

// retryAfterError is a refusal with a Retry-After header (RFC 8555 §6.6).
type retryAfterError struct {
	error
	wait time.Duration
}

func (e retryAfterError) Unwrap() error { return e.error }

// acmeCA is an ACME client for one goroutine.
type acmeCA struct {
	directory  string
	transport  http.RoundTripper
	retryAfter time.Duration // of the last refusal
}

func newACME(cfg config.Config) (*acmeCA, error) {
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: true, IdleConnTimeout: askLimit, TLSHandshakeTimeout: askLimit}
	if path := cfg.ACME.CACertPath; path != "" {
		roots, err := textfile.Read(path)
		if err != nil {
			return nil, fmt.Errorf("FJ_ACME_CA_CERT_PATH: %w", err)
		}
		transport.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: x509.NewCertPool()}
		transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(textfile.PEM(roots))
	}
	return &acmeCA{directory: cfg.ACME.Directory, transport: transport}, nil
}

// RoundTrip records Retry-After, which acmez leaves out of its errors.
func (ca *acmeCA) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := ca.transport.RoundTrip(r)
	if err == nil && response.StatusCode >= http.StatusBadRequest {
		ca.retryAfter = parseRetryAfter(response.Header.Get("Retry-After"))
	}
	return response, err
}

// parseRetryAfter returns 0 for a missing or invalid value.
func parseRetryAfter(value string) time.Duration {
	if seconds, err := strconv.ParseUint(value, 10, 32); err == nil {
		return max(time.Duration(seconds)*time.Second, time.Second)
	}
	if at, err := http.ParseTime(value); err == nil {
		return max(time.Until(at), time.Second)
	}
	return 0
}

func (ca *acmeCA) client() *acme.Client {
	return &acme.Client{Directory: ca.directory, UserAgent: "Fjord", HTTPClient: &http.Client{Transport: ca, Timeout: askLimit}}
}

func (ca *acmeCA) issue(ctx context.Context, o order) ([]byte, error) {
	isInternal := func(name string) bool { return !certmagic.SubjectQualifiesForPublicCert(name) }
	if strings.Contains(ca.directory, "api.letsencrypt.org") && slices.ContainsFunc(o.request.DNSNames, isInternal) {
		return nil, errInternalName
	}
	chain, err := ca.place(ctx, o)
	if problemType(err) == acme.ProblemTypeAccountDoesNotExist {
		o.accounts.setAside(ctx, "the CA does not know it")
		chain, err = ca.place(ctx, o)
	}
	// CAs use various problem types to refuse the replacement of a certificate that is unknown
	// or belongs to another account.
	if kind := problemType(err); o.replaces != nil && kind != "" && kind != acme.ProblemTypeRateLimited &&
		ca.retryAfter == 0 && strings.HasPrefix(err.Error(), "creating new order") {
		o.replaces = nil
		chain, err = ca.place(ctx, o)
	}
	if err != nil && ca.retryAfter > 0 {
		err = retryAfterError{error: err, wait: ca.retryAfter}
	}
	return chain, err
}

func (ca *acmeCA) place(ctx context.Context, o order) ([]byte, error) {
	ca.retryAfter = 0
	client := acmez.Client{Client: ca.client(), ChallengeSolvers: map[string]acmez.Solver{o.challenge: o.solver}}
	directory, err := client.GetDirectory(ctx)
	if err != nil {
		return nil, err
	}
	account, err := o.accounts.open(ctx, client.NewAccount)
	if err != nil {
		return nil, err
	}
	parameters, err := acmez.OrderParametersFromCSR(account, o.request)
	if err != nil {
		return nil, err
	}
	if directory.RenewalInfo != "" { // RFC 9773 §5
		parameters.Replaces = o.replaces
	}
	if len(o.request.IPAddresses) > 0 && offersProfile(directory, addressProfile) {
		parameters.Profile = addressProfile
	}
	chains, err := client.ObtainCertificate(ctx, parameters)
	if err != nil {
		return nil, err
	}
	if len(chains) == 0 {
		return nil, errors.New("the CA sent no certificate")
	}
	return chains[0].ChainPEM, nil
}

func offersProfile(directory acme.Directory, profile string) bool {
	if directory.Meta == nil {
		return false
	}

	_, offered := directory.Meta.Profiles[profile]
	return offered
}

func (ca *acmeCA) renewalInfo(ctx context.Context, c *x509.Certificate) (acme.RenewalInfo, error) {
	return ca.client().GetRenewalInfo(ctx, c)
}

// problemType is "" unless err is a problem document of the CA.
func problemType(err error) string {
	problem, _ := errors.AsType[acme.Problem](err)
	return problem.Type
}

// failedValidation reports whether the CA tried a challenge and did not get its response.
func failedValidation(err error) bool {
	kind := problemType(err)
	return countsAsFailure(err) && kind != acme.ProblemTypeCAA && kind != acme.ProblemTypeServerInternal
}

// notOffered reports whether the CA lacks the order's type of challenge. acmez has only a text for that.
func notOffered(err error) bool {
	return err != nil && strings.Contains(err.Error(), "no solvers available")
}
