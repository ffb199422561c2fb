package store

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/base/s3config"
)

const (
	// defaultRegion is what callers write who do not know the region, so the store may correct it.
	defaultRegion = "us-east-1"
	// headStart is how long the preferred host of Amazon has to respond, before the other one is asked too.
	headStart = 300 * time.Millisecond
)

// route is one way to address a bucket. No setting chooses it: most requests lack LiveKit's force_path_style
// whatever their store needs, and a host with only IPv6 reaches Amazon only under its dual-stack name.
type route struct {
	region      string
	virtualHost bool // the bucket's name is in the host; without this, minio-go chooses
	dualStack   bool // at Amazon
}

// connection is the client of a bucket, on the route that has worked best so far.
type connection struct {
	core    *minio.Core
	route   route
	target  Target
	address s3config.Address

	twoHosts  bool // Amazon serves the bucket with and without "dualstack" in the name
	reachable bool // the route's host has responded
	proven    bool // the store has served the bucket on this route
}

func connect(t Target, address s3config.Address) (*connection, error) {
	c := &connection{target: t, address: address}
	first := route{region: t.Region, dualStack: t.Endpoint == "" || strings.Contains(address.Host, ".dualstack.")}

	u := url.URL{Host: address.Host}
	fixedHost := s3utils.IsAmazonFIPSEndpoint(u) || s3utils.IsAmazonPrivateLinkEndpoint(u)
	if s3utils.IsAmazonEndpoint(u) && !fixedHost {
		c.twoHosts = t.Endpoint == "" || !first.dualStack
		if t.Region == defaultRegion { // minio-go makes the host of the region, not of the endpoint
			first.region = cmp.Or(s3utils.GetRegionFromURL(u), defaultRegion)
		}
	}
	return c, c.use(first)
}

func (c *connection) client(r route) (*minio.Core, error) {
	t := c.target
	creds := t.Role
	if creds == nil {
		creds = credentials.NewStaticV4(t.AccessKeyID, t.SecretAccessKey, t.SessionToken)
	}

	options := &minio.Options{Creds: creds, Secure: c.address.Secure, Region: r.region, MaxRetries: 1, Transport: cmp.Or(t.transport, http.DefaultTransport)}
	if r.virtualHost {
		options.BucketLookup = minio.BucketLookupDNS
	}
	if c.address.Path != "" {
		options.Transport = basePathTransport{c.address.Path, creds, options.Transport}
		options.BucketLookup = minio.BucketLookupPath
	}

	core, err := minio.NewCore(c.address.Host, options)
	if err != nil {
		return nil, fmt.Errorf("bucket %s: %w", t.Bucket, err)
	}
	core.SetS3EnableDualstack(r.dualStack)
	return core, nil
}

func (c *connection) use(r route) error {
	core, err := c.client(r)
	if err != nil {
		return err
	}
	c.core = core
	c.route = r
	return nil
}

// routed runs a request, and repeats it if the store has refused it and another route promises more. A request
// without a response is not repeated, because it may have taken effect.
func (c *connection) routed(ctx context.Context, request func() error) error {
	triedOtherHost := false
	for changes := 0; ; changes++ {
		if c.twoHosts && !c.reachable {
			c.findHost(ctx)
		}

		err := request()
		c.reachable = responded(err)
		c.proven = c.proven || ratingOf(err) == served
		if c.proven || !Refused(err) || changes == 2 { // the region and the host can each change
			return err
		}

		next := c.route
		region := c.correctRegion(ctx, err)
		switch {
		case region != "":
			next.region = region
			c.reachable = false
		case !triedOtherHost:
			next = c.otherHost(ctx, err)
			triedOtherHost = true
		}
		if next == c.route || c.use(next) != nil {
			return err
		}
	}
}

// findHost changes to Amazon's other host if that responds first. Firewalls and private DNS often admit only one.
func (c *connection) findHost(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, stallTimeout)
	defer cancel()

	preferred, other := c.route, c.route
	other.dualStack = !other.dualStack
	responding := make(chan route, 2)
	try := func(r route) {
		if responded(c.ask(ctx, r)) {
			responding <- r
			cancel()
		}
	}

	waiting, endWait := context.WithTimeout(ctx, headStart)
	defer endWait()
	var both run.Parallel
	both.Go(func() error {
		defer endWait()
		try(preferred)
		return nil
	})
	both.Go(func() error {
		<-waiting.Done()
		if ctx.Err() == nil {
			try(other)
		}
		return nil
	})
	_ = both.Wait() // neither returns an error

	if len(responding) > 0 {
		_ = c.use(<-responding) // ask has made the same client
	}
}

// correctRegion is the bucket's region, if a request has failed because it is not defaultRegion.
func (c *connection) correctRegion(ctx context.Context, err error) string {
	response := responseOf(err)
	if c.target.Region != defaultRegion || !wrongRegion(response) {
		return ""
	}

	region := response.Region
	if region == "" {
		region = c.askRegion(ctx)
	}
	if region == c.route.region || s3config.CheckRegion(region, false) != nil {
		return ""
	}
	return region
}

func (c *connection) askRegion(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()

	global := *c
	global.route.region = ""
	if c.target.Endpoint == "" {
		global.address.Host = "s3.amazonaws.com" // minio-go would take the region from a regional host
	}
	core, err := global.client(global.route)
	if err != nil {
		return ""
	}
	region, _ := core.GetBucketLocation(ctx, c.target.Bucket) // the caller reports the first refusal
	return region
}

func wrongRegion(response minio.ErrorResponse) bool {
	switch response.Code {
	case "AuthorizationHeaderMalformed", "PermanentRedirect", "InvalidRegion", "IllegalLocationConstraintException":
		return true
	}
	return response.StatusCode == http.StatusMovedPermanently // the response to HEAD has no code
}

// otherHost is the route on which to repeat a refused request, or else the current one.
func (c *connection) otherHost(ctx context.Context, refusal error) route {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()

	other := c.route
	switch {
	case c.twoHosts: // a policy may admit only the network that leads to one of them
		other.dualStack = !other.dualStack
		response := responseOf(refusal)
		if response.Code != "AccessDenied" {
			break
		}
		// A refused HEAD, which has no body, is normal under a write-only policy.
		there := c.ask(ctx, other)
		if ratingOf(there) == served || (hasErrorBody(response) && responded(there)) {
			return other
		}
	case c.mayHaveVirtualHost():
		// A store without virtual hosts would take the start of each key for a bucket, so only a read may find out.
		other.virtualHost = true
		current := c.ask(ctx, c.route)
		c.proven = ratingOf(current) == served
		if !c.proven && Refused(current) && ratingOf(c.ask(ctx, other)) > ratingOf(current) {
			return other
		}
	}
	return c.route
}

// mayHaveVirtualHost is false for a host without a dot, with which the bucket's name could form another owner's domain.
func (c *connection) mayHaveVirtualHost() bool {
	u := url.URL{Host: c.address.Host}
	_, notIP := netip.ParseAddr(u.Hostname())
	hasDomain := notIP != nil && strings.Contains(strings.TrimSuffix(u.Hostname(), "."), ".")
	usesPath := !c.route.virtualHost && !s3utils.IsVirtualHostSupported(u, c.target.Bucket)
	return hasDomain && usesPath && c.address.Path == ""
}

// errUnexpectedObject is a response, but none that shows an S3 store: a website may have a page at every path.
var errUnexpectedObject = minio.ErrorResponse{StatusCode: http.StatusOK}

// ask reads a key that does not exist.
func (c *connection) ask(ctx context.Context, r route) error {
	core, err := c.client(r)
	if err != nil {
		return err
	}
	body, _, _, err := core.GetObject(ctx, c.target.Bucket, probeKey, minio.GetObjectOptions{})
	if err != nil {
		return err
	}
	_ = body.Close()
	return errUnexpectedObject
}

// rating says how well the result of a request speaks for its route.
type rating int

const (
	notUnderstood rating = iota
	understood           // an S3 store has refused for a reason that any route would have
	served
)

func ratingOf(err error) rating {
	response := responseOf(err)
	switch {
	case err == nil:
		return served
	case !hasErrorBody(response):
		return notUnderstood
	case response.Code == "NoSuchKey":
		return served
	case response.Code == "AccessDenied", rejectedField(response) != "":
		return understood
	}
	return notUnderstood
}

// hasErrorBody is false if minio-go has derived the code from the status, which any web server can send.
func hasErrorBody(response minio.ErrorResponse) bool { return response.XMLName.Local != "" }

func responded(err error) bool { return err == nil || responseOf(err).StatusCode != 0 }
