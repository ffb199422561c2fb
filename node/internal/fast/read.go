package fast

import (
	"io"
	"net"
	"time"

	"github.com/fjord-media/fjord/internal/base/rawio"
)

// NewReader reads from conn in the way that costs least. Handlers of messages may compute for
// long, so it wakes the scheduler's monitor as often as that monitor preempts goroutines.
func NewReader(conn net.Conn) io.Reader { return rawio.NewReader(conn, 10*time.Millisecond) }
