package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

// An egress that has ended in an outage stores its last files after a backoff. The next egress with the same
// names must wait for that, or those files would replace its own.

const (
	// earlierWait is how long one attempt waits for an earlier upload, and earlierPoll how often it checks.
	earlierWait = 2 * time.Second
	earlierPoll = 50 * time.Millisecond
)

var errEarlierUpload = errors.New("an earlier egress or recording with the same name is not stored yet")

// bucketID is equal for uploads with the same store and bucket. The prefix follows it in Upload.destination.
func (up *Upload) bucketID() string {
	target, _ := up.target() // the attempt reports a missing one
	return target.bucketID()
}

// Reserve names the playlists and the prefix of an upload of KindSegments. It precedes Send.
func (up *Upload) Reserve(keys ...string) {
	up.uploads.mu.Lock()
	defer up.uploads.mu.Unlock()
	up.keys = slices.DeleteFunc(slices.Sorted(slices.Values(keys)), func(key string) bool { return key == "" })
}

// listedKeys are the keys that a finished upload of segments or of one file will replace, in sorted order.
func (up *Upload) listedKeys() []string {
	if s := up.entry.Selection; s.Only != "" && s.Rename == s.Only {
		return []string{s.To}
	}
	return up.keys
}

// awaitEarlier returns nil when no earlier upload of this node will replace one of the keys. It does not wait
// for one that the store refuses, which may never end.
func (up *Upload) awaitEarlier(ctx context.Context, keys ...string) error {
	if len(keys) == 0 {
		return nil
	}

	bucket := up.bucketID()
	var cause error
	pending := func() []*Upload {
		return up.uploads.matching(func(other *Upload) bool {
			isListed := func(key string) bool { _, found := slices.BinarySearch(other.keys, key); return found }
			isEarlier := strings.HasPrefix(other.destination, bucket) && other.entry.Began.Before(up.entry.Began)
			if !isEarlier || other.refused || !slices.ContainsFunc(keys, isListed) {
				return false
			}
			cause = other.failure
			return true
		})
	}

	for _, other := range pending() {
		run.Wake(other.wake) // ends its backoff
	}
	for deadline := time.Now().Add(earlierWait); len(pending()) > 0; {
		switch late := time.Now().After(deadline); {
		case late && cause != nil:
			return fmt.Errorf("%w: %s", errEarlierUpload, cause.Error()) // not wrapped: it is no response to this upload
		case late:
			return errEarlierUpload
		}

		if !run.Sleep(ctx, earlierPoll) {
			return ctx.Err()
		}
	}
	return nil
}
