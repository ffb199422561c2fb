package store

import (
	"context"
	"errors"
	"io"
	"time"
)

// Put stores a file while the node stops, and returns its key: the alternative, if there is one and the
// first key is taken. It writes no journal and reports no Outcome, so a later start cannot replace a newer object
// with this file. Like Flush, it retries until the store refuses, or until it has made no progress for FlushIdle.
func Put(ctx context.Context, t Target, headers Headers, name, key, alternative string) (string, error) {
	b, err := openStore(t, headers)
	if err != nil {
		return key, err
	}

	err = withContent(file{path: name}, func(data *io.SectionReader) error {
		err := putPatiently(ctx, b, key, data, headers.Origin, alternative == "")
		if errors.Is(err, errTaken) {
			key = alternative
			err = putPatiently(ctx, b, key, data, headers.Origin, true)
		}
		return err
	})
	return key, err
}

// putPatiently may return errTaken, unless replace is set.
func putPatiently(ctx context.Context, b objectStore, key string, data *io.SectionReader, o Origin, replace bool) error {
	var parts multipart
	for progressed := time.Now(); ; {
		var found presence
		var err error
		var c Condition
		if !replace {
			c, err = o.condition(ctx, b, key)
		}
		if c.Absent { // a store may ignore If-None-Match
			found, err = b.compare(ctx, key, data)
		}
		if err == nil && found != different && found != identical {
			_, err = b.put(ctx, key, data, c, &parts, func() { progressed = time.Now() })
		}

		// A policy may refuse the replacement before the store looks at the condition.
		if taken := (err == nil && found == different) || errors.Is(err, errTaken) || exists(err) || (refused(err) && c.Absent); taken {
			b.abort(ctx, key, &parts)
			return errTaken
		}
		if err == nil || refused(err) || time.Since(progressed) >= FlushIdle {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(firstBackoff):
		}
	}
}
