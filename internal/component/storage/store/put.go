package store

import (
	"context"
	"io"
	"os"
	"time"
)

// Put replaces an object with a file while the node stops. It writes no journal and reports no
// Outcome, so a later start cannot replace a newer object with this file. Like Flush, it retries
// until the store refuses, or until it has made no progress for FlushIdle.
func Put(ctx context.Context, t Target, headers Headers, key, name string) error {
	b, err := openStore(t, headers)
	if err != nil {
		return err
	}
	source, err := os.Open(name)
	if err != nil {
		return err
	}
	defer source.Close()
	info, err := source.Stat()
	if err != nil {
		return err
	}
	var parts multipart
	for progressed := time.Now(); ; {
		err := b.put(ctx, key, io.NewSectionReader(source, 0, info.Size()), true, &parts, func() { progressed = time.Now() })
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
