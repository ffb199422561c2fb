package store

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"path"
	"strconv"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/fjord-media/fjord/internal/base/addressrule"
	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/rules/project"
)

const (
	// probeTimeout stays below the 5 s for which another node waits for a response.
	probeTimeout = 2 * time.Second
	// trackProbeTimeout applies to an egress that a room starts for a participant, who is not recorded meanwhile.
	trackProbeTimeout = 250 * time.Millisecond
)

const probeKey = "fjord-probe"

// CheckTarget refuses the bucket that an option of a component names if it cannot work. A store that does not
// respond may be back when the recording ends, so it only causes a warning.
func CheckTarget(o component.Output, option string, t *Target, prefix string) (warning string, err error) {
	if t == nil {
		return "", nil
	}
	kind := "S3 store"
	if t.Google != nil {
		option, kind = "gcp", "bucket of gcp"
	}

	wrong := t.validate()
	if wrong == nil {
		if err := probeFor(o, *t, prefix); err != nil && !errors.As(err, &wrong) {
			return fmt.Sprintf("the %s was unreachable when the component was added: %v", kind, err), nil
		}
	}
	switch {
	case wrong == nil, errors.Is(wrong.cause, component.ErrSealed): // the files wait on the disk, see component.Options.SealedOption
		return "", nil
	case wrong.field == "":
		return "", reason.Errorf(component.ErrS3Settings, "%s %w", option, wrong.cause)
	}
	return "", reason.Errorf(component.ErrS3Settings, "%s.%w", option, wrong)
}

// CheckBucket is CheckTarget for a component that uses the node's own bucket unless the option names another.
// A fault of that bucket only causes a warning, because the files wait until the operator has corrected it.
func (u *Uploads) CheckBucket(room string, o component.Output, option string, c *Credentials, prefix string) (warning string, err error) {
	if err := c.Headers().Check(); err != nil {
		return "", err
	}
	if fault := u.FaultOf(c); fault != nil {
		return fault.Error(), nil
	}
	return CheckTarget(o, option, u.Guarded(room, u.Foreign(c)), prefix)
}

// FaultOf is EnvironmentFault for a backend whose component has these credentials; nil: it uses another bucket.
func (u *Uploads) FaultOf(c *Credentials) error {
	fault := u.EnvironmentFault()
	if fault == nil || u.Foreign(c) != nil {
		return nil
	}
	return fmt.Errorf("the node cannot upload to its bucket, so the files wait on its disk: %w", fault)
}

// probeFor prefers the recording to the probe where media would be lost. The upload then reports any fault.
func probeFor(o component.Output, t Target, prefix string) error {
	if o.Restored {
		return nil
	}
	if !o.KeepExisting || o.Selection == "" {
		return probe(context.Background(), t, prefix)
	}

	ctx, cancel := context.WithTimeout(context.Background(), trackProbeTimeout)
	defer cancel()
	if err := probe(ctx, t, prefix); ctx.Err() == nil {
		return err
	}
	return nil // the store may only be far away
}

// probe reads a key that does not exist. S3 checks credentials, region and bucket before the
// policy, so this finds their faults under a write-only policy too, and stores nothing. It
// returns a *settingError, or another error if the store did not respond.
func probe(ctx context.Context, t Target, prefix string) error {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return readMissingKey(ctx, t, prefix)
}

func readMissingKey(ctx context.Context, t Target, prefix string) error {
	b, err := openStore(t, Headers{})
	if err != nil {
		return &settingError{"endpoint", err}
	}
	err = b.probe(ctx, path.Join(prefix, probeKey))
	if err == nil {
		return nil
	}
	if certificate := (*tls.CertificateVerificationError)(nil); errors.As(err, &certificate) {
		return &settingError{"endpoint", fmt.Errorf("has a certificate that this node does not accept: %w", certificate.Err)}
	}
	if errors.Is(err, addressrule.ErrForbidden) {
		return &settingError{"endpoint", errors.New(project.AddressNotAllowed + allowVariable)}
	}
	if errors.Is(err, http.ErrSchemeMismatch) {
		return &settingError{"endpoint", errors.New("must begin with http://: the store does not use HTTPS")}
	}
	response := responseOf(err)
	if response.Code == codeNoToken && Refused(err) {
		return &settingError{"credentials", fmt.Errorf("was rejected (%s)", response.Message)}
	}
	field := rejectedField(response)
	if field != "" {
		return &settingError{field, fmt.Errorf("was rejected by the store (%s)", response.Code)}
	}
	switch {
	case isOutage(response):
		return err
	case showsWorkingSettings(response):
		return nil
	}
	code := cmp.Or(response.Code, strconv.Itoa(response.StatusCode))
	return &settingError{"", fmt.Errorf("was rejected by the store (%.80s: %.200s)", code, response.Message)}
}

// isOutage reports whether a later request may succeed with the same settings.
func isOutage(response minio.ErrorResponse) bool {
	status := response.StatusCode
	isOverloaded := status == http.StatusTooManyRequests || status == http.StatusRequestTimeout || response.Code == "RequestTimeout"
	return status == 0 || status >= http.StatusInternalServerError || isOverloaded
}

// showsWorkingSettings accepts a missing key and a denied read. Each store has its own codes for the
// faults, so these are the only refusals that can be listed. Google's have no code.
func showsWorkingSettings(response minio.ErrorResponse) bool {
	if response.Code == "" {
		return response.StatusCode == http.StatusNotFound || response.StatusCode == http.StatusForbidden
	}
	return response.Code == "NoSuchKey" // bucket.probe has accepted AccessDenied
}

// rejectedField is the field of a Target that a response blames, if any.
func rejectedField(response minio.ErrorResponse) string {
	switch response.Code {
	case "InvalidAccessKeyId", "XAdminUserNotFound": // the second is the Versity gateway's
		return "accessKeyId"
	case "SignatureDoesNotMatch":
		return "secretAccessKey"
	case "ExpiredToken", "InvalidToken", "InvalidTokenId":
		return "sessionToken"
	case "NoSuchBucket", "InvalidBucketName":
		return "bucket"
	case "AuthorizationHeaderMalformed", "PermanentRedirect", "InvalidRegion":
		return "region"
	}
	return ""
}

// probeEnvironment names the variable or the service that keeps the node's own bucket from working.
func probeEnvironment(ctx context.Context, t Target, prefix string) error {
	if t.Role != nil { // first, because a silent metadata service outlasts probeTimeout
		_, err := t.Role.GetWithContext(&credentials.CredContext{Context: ctx})
		if err != nil {
			return err
		}
	}

	err := probe(ctx, t, prefix)
	if err == nil {
		return nil
	}
	wrong, ok := errors.AsType[*settingError](err)
	if ok {
		return fmt.Errorf("%s %w", variableOf(wrong.field), wrong.cause)
	}
	return fmt.Errorf("the store of FJ_S3_BUCKET is unreachable: %w", err)
}

// CheckEnvironment asks the store about the node's own bucket, until it responds. A fault is
// logged and kept for EnvironmentFault. Recordings are still accepted: their files wait on disk
// until the operator has corrected the variables.
func (u *Uploads) CheckEnvironment(prefix string) {
	if u.options.Environment == nil {
		return
	}
	u.group.GoObserving("probe", func(ctx context.Context) error {
		for first := true; ; first = false {
			err := probeEnvironment(ctx, *u.options.Environment, prefix)
			if ctx.Err() != nil {
				return nil
			}
			u.mu.Lock()
			u.environmentFault = err
			u.mu.Unlock()
			if err == nil {
				return nil
			}
			if first {
				u.options.Logger.Error("Recordings cannot be uploaded with the FJ_S3_ settings", "reason", err)
			}
			if !run.Sleep(ctx, maxBackoff) {
				return nil
			}
		}
	})
}

// EnvironmentFault is why the node's own bucket does not work; nil: no fault is known.
func (u *Uploads) EnvironmentFault() error {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.environmentFault
}

func variableOf(field string) string {
	return map[string]string{ //nolint:gosec // names of variables, not their values
		"":         "the request",
		"endpoint": "FJ_S3_ENDPOINT", "bucket": "FJ_S3_BUCKET", "region": "FJ_S3_REGION", "accessKeyId": "FJ_S3_ACCESS_KEY_ID",
		"secretAccessKey": "FJ_S3_SECRET_ACCESS_KEY", "sessionToken": "FJ_S3_SESSION_TOKEN",
	}[field]
}
