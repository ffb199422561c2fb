package store

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"path"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/base/addressrule"
	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// allowVariable names Options.Allow in errors.
const allowVariable = "FJ_S3_ALLOW"

// Key is where a key or a prefix that a room has chosen is stored. In ExportFolder and in the node's bucket, those of
// a project are below its id. A key that is there already stays, so a reported name can be used again.
func (u *Uploads) Key(room string, c *Credentials, key string) string {
	owner := string(project.Of(room))
	if owner == "" || !u.isShared(c) {
		return key
	}

	if strings.HasPrefix(path.Clean("/"+key), "/"+owner+"/") {
		return path.Clean("/" + key)[1:]
	}
	return path.Join(owner, path.Clean("/"+key))
}

// CheckKeys refuses the keys of a room without a project that lead into a project's folder. component.ErrFilePath.
func (u *Uploads) CheckKeys(room string, c *Credentials, keys ...string) error {
	for _, key := range keys {
		folder := project.ID(strings.ToLower(topFolder(key))) // some file systems ignore the case
		if project.Of(room) == "" && folder.Valid() && u.isShared(c) && u.options.IsProject(folder) {
			return reason.Errorf(component.ErrFilePath, "the folder %s is reserved", folder)
		}
	}
	return nil
}

func topFolder(key string) string {
	folder, _, _ := strings.Cut(path.Clean("/" + key)[1:], "/")
	return folder
}

// isShared reports whether an option means the server's storage, with the node's credentials or with others.
func (u *Uploads) isShared(c *Credentials) bool {
	t := u.Foreign(c)
	return t == nil || u.options.Environment != nil && t.bucketID() == u.options.Environment.bucketID()
}

// Guarded is a bucket that a request has named, as a room may use it: a project's connects only to the addresses of
// Options.Allow. Google's addresses are the operator's. t may be nil.
func (u *Uploads) Guarded(room string, t *Target) *Target {
	if t == nil || t.Google != nil || project.Of(room) == "" {
		return t
	}

	guarded := *t
	guarded.transport = u.guard
	return &guarded
}

// guard checks the address of each connection. A proxy resolves names itself, so only the hosts that are allowed
// whatever they resolve to may use one.
type guard struct {
	rule   addressrule.Rule
	direct *http.Transport
}

func newGuard(rule addressrule.Rule) guard {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		host, _, _ := net.SplitHostPort(address) // the dialer refuses an invalid one
		dialer := net.Dialer{Timeout: 30 * time.Second, Control: rule.Control(host, allowVariable)}
		return dialer.DialContext(ctx, network, address)
	}
	return guard{rule, &http.Transport{DialContext: dial, ForceAttemptHTTP2: true, IdleConnTimeout: 90 * time.Second, TLSHandshakeTimeout: 10 * time.Second}}
}

func (g guard) RoundTrip(r *http.Request) (*http.Response, error) {
	addr, _ := netip.ParseAddr(r.URL.Hostname()) // a name has none, which no network contains
	if g.rule.Allows(r.URL.Hostname(), addr) {
		return http.DefaultTransport.RoundTrip(r)
	}
	return g.direct.RoundTrip(r)
}
