package store

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// objectsSuffix marks a list beside the journal, in the format upload-6. It has what an ended egress had left to store.
const objectsSuffix = ".objects"

// Conclusion makes one attempt to store what an upload of KindSegments still lacks. The upload repeats
// it until it succeeds. The receipt becomes Outcome.Webhook, unless it is empty.
type Conclusion func(ctx context.Context) (receipt string, err error)

// Conclude is Finish for KindSegments, also if the upload is paused. Without a conclusion, and after a
// restart, Options.Conclusion makes one. continued becomes Entry.Continued.
func (up *Upload) Conclude(c Conclusion, continued bool, failure error) {
	up.uploads.mu.Lock()
	up.uploads.open[up.journal], up.failure = up, nil
	up.uploads.mu.Unlock()

	up.conclusion, up.entry.Continued, up.entry.Closed = c, continued, true
	if failure != nil {
		up.entry.Failure = failure.Error()
	}
	_ = up.write() // on a full disk, a restart takes the run for an interrupted one
	up.queue()
}

// conclude is one attempt of an upload of KindSegments.
func (up *Upload) conclude(ctx context.Context) (err error) {
	if up.conclusion == nil {
		if up.conclusion, err = up.storedConclusion(); err != nil {
			return err
		}
	}

	receipt, err := up.conclusion(ctx)
	up.entry.Webhook = cmp.Or(receipt, up.entry.Webhook)
	return err
}

func (up *Upload) storedConclusion() (Conclusion, error) {
	text, err := os.ReadFile(up.journal + objectsSuffix)
	if errors.Is(err, fs.ErrNotExist) {
		return up.uploads.options.Conclusion(up, up.entry)
	}

	var objects []Object
	if err := cmp.Or(err, json.Unmarshal(text, &objects)); err != nil {
		return nil, fmt.Errorf("files to upload: %w", err)
	}
	var keys []string
	for _, o := range objects {
		keys = append(keys, o.Key)
	}
	up.Reserve(keys...)

	return func(ctx context.Context) (string, error) {
		for ; len(objects) > 0; objects = objects[1:] {
			if _, err := up.Send(ctx, objects[0], Condition{}); err != nil {
				return "", fmt.Errorf("upload %s: %w", objects[0].Key, err)
			}
		}
		return "", nil
	}, nil
}

// concluded deletes the directory, now that the destination has all that it needs.
func (up *Upload) concluded() {
	o := up.outcome(nil)
	o.Uploaded = !up.entry.Local
	up.uploads.options.Ending(up.journal, o)
	if err := up.forget(true); err != nil {
		up.Log().Warn("Cannot delete the directory of an egress", "reason", err)
	}
	up.end(o)
}
