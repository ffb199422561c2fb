package store

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/testkit/wait"
)

func TestSlotsOfBucketsStoresAndTheNode(t *testing.T) {
	for _, c := range []struct{ stores, buckets, want int }{{1, 1, slotsOfBucket}, {1, 50, slotsOfStore}, {50, 1, slotsOfNode}} {
		synctest.Test(t, func(t *testing.T) {
			s := slots{pools: map[string]*pool{}}
			ctx, cancel := context.WithCancel(t.Context())
			var sending atomic.Int64
			var all sync.WaitGroup
			for i := range 100 {
				target := Target{Endpoint: fmt.Sprint("http://localhost:", 1+i%c.stores), Bucket: fmt.Sprint("bucket", i%c.buckets)}
				all.Go(func() {
					_ = s.run(ctx, "", target, func(ctx context.Context) error { sending.Add(1); <-ctx.Done(); return nil })
				})
			}

			synctest.Wait()
			got := int(sending.Load())
			cancel()
			all.Wait()
			if got != c.want || len(s.pools) > 0 {
				t.Errorf("%+v: %d have sent, and %d pools are left", c, got, len(s.pools))
			}
		})
	}
}

func TestSilentBucketsOfAProjectDelayNoOtherProject(t *testing.T) {
	const other = "other_paaaaaaaaaa"
	for _, stores := range []int{1, 50} {
		synctest.Test(t, func(t *testing.T) {
			s := slots{pools: map[string]*pool{}}
			var all sync.WaitGroup
			t.Cleanup(all.Wait)
			for i := range 200 {
				target := Target{Endpoint: fmt.Sprint("http://localhost:", 1+i%stores), Bucket: fmt.Sprint("bucket", i%50)}
				all.Go(func() {
					_ = s.run(t.Context(), clinic, target, func(ctx context.Context) error { <-ctx.Done(); return nil })
				})
			}
			synctest.Wait()

			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if err := s.run(ctx, other, Target{Endpoint: "http://localhost:1", Bucket: "own"}, func(context.Context) error { return nil }); err != nil {
				t.Errorf("beside %d silent stores: %v", stores, err)
			}
		})
	}
}

func TestSilentStoreDelaysNoOtherBucket(t *testing.T) {
	silent, other, n := newFakeStore(t), newFakeStore(t), startNode(t, Options{})
	var hanging, ended atomic.Int64
	silent.target.transport = network(func(r *http.Request) (*http.Response, error) {
		hanging.Add(1)
		<-r.Context().Done()
		ended.Add(1)
		return nil, r.Context().Err()
	})
	for i := range 2 * slotsOfBucket {
		n.record(fmt.Sprint(i), Entry{Kind: "recording", Target: &silent.target}, map[string]string{"a.mp4": "a"})
	}
	wait.For(t, "the uploads hang", func() bool { return hanging.Load() >= slotsOfBucket })

	n.record("other", other.meeting(), map[string]string{"meeting.ogg": "talk"})
	if key := n.uploaded(); key != "talk.ogg" || ended.Load() > 0 {
		t.Errorf("%s has waited for %d attempts of the silent store", key, ended.Load())
	}
}
