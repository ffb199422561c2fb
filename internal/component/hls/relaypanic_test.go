package hls

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/state/nodes"
)

type panickingNodes struct{ nodes.Cluster }

func (panickingNodes) Ask(context.Context, string, string, []byte) ([]byte, error) {
	time.Sleep(time.Second)
	panic("bug")
}

func TestPanicInTransferReleasesOtherViewers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &Relay{Nodes: panickingNodes{}}
		go func() {
			defer func() { _ = recover() }()
			r.OpenStored(t.Context(), "b@host", "r", AnyLife, "index.m3u8")
		}()
		synctest.Wait()
		_, status := r.OpenStored(t.Context(), "b@host", "r", AnyLife, "index.m3u8")
		if status != http.StatusServiceUnavailable || len(r.fetches) != 0 {
			t.Errorf("status %d with %d transfers left, want 503 and none", status, len(r.fetches))
		}
	})
}
