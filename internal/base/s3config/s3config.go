// Package s3config checks the settings of an S3 bucket without using the network. Request
// options and FJ_S3_* variables follow the same rules.
package s3config

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"path"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/fjord-media/fjord/internal/base/lazyregexp"
)

// MaxPrefix leaves room for a room ID and a file name within S3's 1,024 bytes per key.
const MaxPrefix = 512

// MaxCredential bounds keys and session tokens. Those of AWS have up to a few kilobytes.
const MaxCredential = 16 << 10

var (
	bucketName = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9._:-]{1,61}[A-Za-z0-9]$`)
	regionName = lazyregexp.New(`^[A-Za-z0-9_.-]{1,64}$`)
	hostName   = lazyregexp.New(`^[A-Za-z0-9]([A-Za-z0-9_.-]{0,251}[A-Za-z0-9.])?$`)
	basePath   = regexp.MustCompile(`^(/[A-Za-z0-9_~-][A-Za-z0-9._~-]*)*$`)
)

// Address is where a store serves the S3 API.
type Address struct {
	Host   string // with an optional port
	Secure bool
	Path   string // precedes the bucket's name in each request; it is empty, or begins with a slash and does not end with one
}

func (a Address) String() string {
	if a.Secure {
		return "https://" + a.Host + a.Path
	}
	return "http://" + a.Host + a.Path
}

// Endpoint parses the endpoint of a bucket: a URL, or a host with an optional port and path. Without a
// scheme it is HTTPS. Errors never repeat the text, which may contain a password.
func Endpoint(text, bucket string) (Address, error) {
	if !strings.Contains(text, "://") {
		text = "https://" + text
	}
	u, err := url.Parse(text)
	if err != nil {
		return Address{}, errors.New("is not a URL such as https://minio.example:9000")
	}
	_, notIP := netip.ParseAddr(u.Hostname())
	port, notNumber := strconv.Atoi(u.Port())
	base := strings.TrimRight(u.EscapedPath(), "/")
	switch {
	case u.Scheme != "http" && u.Scheme != "https":
		return Address{}, errors.New("must begin with http:// or https://")
	case u.User != nil:
		return Address{}, errors.New("must not contain a user name or password")
	case u.RawQuery != "" || u.Fragment != "":
		return Address{}, errors.New("must have no query")
	case base != "" && path.Base(base) == bucket:
		return Address{}, errors.New("must have no path that ends with the bucket's name; the bucket is a setting of its own")
	case bucketName().MatchString(strings.TrimPrefix(u.Path, "/")): // the store would put the files into that other bucket
		return Address{}, errors.New("has a path that may be a bucket's name; remove it, or end it with a slash if the store serves its API there")
	case !basePath.MatchString(base):
		return Address{}, errors.New("has a path with other characters than letters, digits and -._~, or with an empty or relative segment")
	case notIP != nil && !hostName().MatchString(u.Hostname()):
		return Address{}, errors.New("has no valid host name")
	case u.Port() != "" && (notNumber != nil || port < 1 || port > 65535):
		return Address{}, errors.New("has a port outside 1 to 65535")
	}
	return Address{Host: u.Host, Secure: u.Scheme == "https", Path: base}, nil
}

// CheckBucket checks the name of a bucket.
func CheckBucket(name string) error {
	_, notIP := netip.ParseAddr(name)
	switch {
	case name == "":
		return errors.New("is empty")
	case strings.Contains(name, "/"):
		return errors.New("must be the name alone, without s3:// or a path")
	case !bucketName().MatchString(name) || notIP == nil || strings.Contains(name, "..") || strings.Contains(name, ".-") || strings.Contains(name, "-."):
		return errors.New("is not a bucket name: 3 to 63 letters, digits, dots and hyphens")
	}
	return nil
}

// CheckRegion checks a region. Only a store with an endpoint can do without one.
func CheckRegion(region string, hasEndpoint bool) error {
	if region == "" && hasEndpoint || regionName().MatchString(region) {
		return nil
	}
	return errors.New("is not a region such as us-east-1")
}

// CheckCredential checks a key or a session token, which may be empty.
func CheckCredential(text string) error {
	if len(text) > MaxCredential {
		return fmt.Errorf("is longer than %d bytes", MaxCredential)
	}
	return printable(text)
}

// CheckPrefix checks the text that goes in front of all keys.
func CheckPrefix(prefix string) error {
	switch clean := path.Clean(prefix); {
	case len(prefix) > MaxPrefix:
		return fmt.Errorf("is longer than %d bytes", MaxPrefix)
	case clean == ".." || strings.HasPrefix(clean, "../"):
		return errors.New("leads out of the bucket")
	case strings.Contains(prefix, "://"):
		return errors.New("must be a path within the bucket, not a URL")
	}
	return printable(prefix)
}

func printable(text string) error {
	if !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl) {
		return errors.New("contains a control character or is not UTF-8")
	}
	return nil
}
