package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/http/internal/access"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/base/jsonvalue"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/services/projects"
)

// How long a signed URL is valid. The longest is as long as operators keep a replaced key.
const (
	defaultURLValidity = time.Hour
	maxURLValidity     = token.MaxAge
)

// signedFile is the end of every signed route. The signature is a segment before the file's
// name, so that players keep it when they resolve the relative URIs of a playlist.
const signedFile = "/signed/:signature/:filename"

// indexPlaylist is the file that players begin with.
const indexPlaylist = "index.m3u8"

// urlSigner signs the URLs of files, and checks the requests for them.
type urlSigner struct {
	Tokens            *token.Signer
	RequireSignedURLs bool
	Projects          *projects.Registry
}

// resource is what one signature opens.
type resource struct {
	folder []string // segments of the path
	file   string   // the only file that it opens, unless it is a stream
	stream bool
	scope  int64 // see token.URLGrant
	// orphaned says that its project is deleted. Its signatures then differ, so that none from before that is valid, whatever the clocks say.
	orphaned bool
}

// orphanMark ends what the signature of an orphaned resource covers. It is part of the format signed-url-3.
const orphanMark = "after the deletion of its project"

var errProjectDeleted = errors.New("the URL's project is deleted")

// within restricts the signatures of a resource to a scope.
func (r resource) within(scope int64) resource {
	r.scope = scope
	return r
}

// isPublic reports whether clients may read a resource without a signature or the API token.
func (s urlSigner) isPublic(r resource) bool { return r.stream && !s.RequireSignedURLs }

// signingAdvice is part of the body of a refusal, because players show no headers.
func (r resource) signingAdvice() string {
	if !r.stream {
		return "POST to its path with /url appended returns a signed URL"
	}
	return "POST /" + r.folder[0] + "/{room_id}/url returns a signed URL, and FJ_REQUIRE_SIGNED_URLS=false opens every stream to whoever knows its room's id"
}

func (r resource) signed() []string {
	segments := append([]string{r.file}, r.folder...)
	if r.orphaned {
		segments = append(segments, orphanMark)
	}
	return segments
}

// asOfNow notes whether the project of the request's room is deleted.
func (s urlSigner) asOfNow(c *gin.Context, r resource) resource {
	r.orphaned = s.Projects.HasEnded(c.Request.Context(), project.Of(pathRoom(c)))
	return r
}

// path is the escaped path of the folder, followed by more segments.
func (r resource) path(more ...string) (path string) {
	for _, segments := range [][]string{r.folder, more} {
		for _, segment := range segments {
			path += "/" + url.PathEscape(segment)
		}
	}
	return path
}

// signedPath is the path of a file of a resource, with a signature.
func (s urlSigner) signedPath(r resource, file string, until time.Time) string {
	return r.path("signed", s.Tokens.SignURL(token.URLGrant{Until: until, Scope: r.scope}, r.signed()...), file)
}

type signedURLJSON struct {
	URL       string    `json:"url"`
	Path      string    `json:"path"` // of the URL, for a client with its own address of the server
	ExpiresAt time.Time `json:"expiresAt"`
	Required  bool      `json:"required"` // false: the file is also served without a signature
}

// writeSignedURL responds with the signed URL of a file at an address.
func (s urlSigner) writeSignedURL(c *gin.Context, address string, r resource, file string, until time.Time) {
	path := s.signedPath(s.asOfNow(c, r), file, until)
	writeJSON(c.Writer, http.StatusCreated, data{signedURLJSON{
		URL: access.PublicURL(c.Request, address) + path, Path: path, ExpiresAt: until, Required: !s.isPublic(r),
	}})
}

// urlExpiry reads validSeconds. If that is invalid, it responds and returns false.
func urlExpiry(c *gin.Context) (until time.Time, ok bool) {
	const longest = int(maxURLValidity / time.Second)
	validity := defaultURLValidity
	if v, _ := paramsOf(c.Request).get("validSeconds"); v != nil {
		seconds, whole := jsonvalue.Integer(v)
		if !whole || seconds < 1 || seconds > longest {
			writeError(c.Writer, http.StatusBadRequest, fmt.Sprintf("Expected validSeconds to be a number from 1 to %d, got: %s", longest, inspect(v)))
			return time.Time{}, false
		}
		validity = time.Duration(seconds) * time.Second
	}
	// Rounded up: signatures have whole seconds, and none may be valid for less than requested.
	return time.Now().Add(validity + time.Second - 1).UTC().Truncate(time.Second), true
}

// viewer is a client that may read a resource.
type viewer struct {
	token.URLGrant      // zero: it has no signature
	byToken        bool // only the API token permits it, so the URL alone must not open a cached copy
}

// verify takes the signature of an orphaned resource also if this node has yet to learn of the deletion.
func (s urlSigner) verify(c *gin.Context, signature string, r resource) (token.URLGrant, error) {
	grant, err := s.Tokens.VerifyURL(signature, time.Now(), r.signed()...)
	if err == nil && s.asOfNow(c, r).orphaned {
		return grant, errProjectDeleted
	}
	if errors.Is(err, token.ErrInvalid) {
		r.orphaned = true
		return s.Tokens.VerifyURL(signature, time.Now(), r.signed()...)
	}
	return grant, err
}

// admit checks that a request may read a resource: by its signature, by the API token, or
// because the resource is public. Otherwise it responds and returns false. The caller enforces the viewer's Scope.
func (s urlSigner) admit(c *gin.Context, r resource) (v viewer, ok bool) {
	signature, signed := c.Params.Get("signature")
	var err error
	if signed {
		if v.URLGrant, err = s.verify(c, signature, r); err == nil {
			return v, true
		}
	} else if s.isPublic(r) {
		return viewer{}, true
	}

	caller, fault := callerOf(c.Request)
	switch isOwn := fault == "" && caller.Reaches(pathRoom(c)); {
	case isOwn && routeRefusal(c) != "":
		writeError(c.Writer, http.StatusForbidden, routeRefusal(c))
	case isOwn:
		return viewer{byToken: true}, true
	case fault == access.Unverified:
		abortUnauthorized(c, fault)
	case errors.Is(err, token.ErrExpired):
		writeError(c.Writer, http.StatusForbidden, "The signed URL expired at "+v.Until.Format(time.RFC3339))
	case errors.Is(err, errProjectDeleted):
		writeError(c.Writer, http.StatusForbidden, "The signed URL has ended, because its project was deleted")
	case signed:
		writeError(c.Writer, http.StatusForbidden, "Invalid signature: the URL was changed, or signed with a key that this node does not have (FJ_SECRET_KEY_BASE)")
	default:
		writeError(c.Writer, http.StatusUnauthorized, fault+": this file requires a signed URL or the API token. "+r.signingAdvice())
	}
	return viewer{}, false
}
