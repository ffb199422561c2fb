package rtsp

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"

	"github.com/bluenviron/gortsplib/v5"
	"github.com/bluenviron/gortsplib/v5/pkg/base"
)

// maxRedirects is how many redirects one connection attempt follows.
const maxRedirects = 5

var errRedirects = fmt.Errorf("the camera redirects more than %d times", maxRedirects)

// newClient makes the client of one connection attempt.
func (c *camera) newClient() *gortsplib.Client {
	// The library follows redirects without limit, each on a new connection.
	var redirects atomic.Int32
	client := &gortsplib.Client{
		Scheme: c.uri.Scheme, Host: c.uri.Host, UserAgent: "fjord",
		OnResponse: func(r *base.Response) {
			if r.StatusCode >= base.StatusMovedPermanently && r.StatusCode < base.StatusBadRequest {
				redirects.Add(1)
			}
		},
		DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			if redirects.Load() > maxRedirects {
				return nil, errRedirects
			}
			return new(net.Dialer).DialContext(ctx, network, address)
		},
		OnTransportSwitch: func(err error) { c.seat.Log().Info("camera sends over TCP", "host", c.host(), "reason", c.redact(err)) },
		OnPacketsLost:     func(uint64) {},
		OnDecodeError:     func(error) {},
	}
	if c.onlyTCP {
		client.Protocol = new(gortsplib.ProtocolTCP)
	}
	return client
}
