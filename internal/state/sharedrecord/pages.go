package sharedrecord

// Records travel in pages, so that a deadline applies to one page, and a failure loses no earlier one.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
)

// pageSize is in bytes. A page exceeds it by less than one record.
const pageSize = 256 << 10

// encodePage returns a JSON list of the first values, which ends when it has limit bytes, and their number.
func encodePage[T any](values []T, limit int) (list []byte, n int) {
	list = []byte{'['}
	for ; n < len(values) && (limit == 0 || len(list) < limit); n++ {
		if n > 0 {
			list = append(list, ',')
		}
		text, _ := json.Marshal(values[n]) // records are plain data
		list = append(list, text...)
	}
	return append(list, ']'), n
}

// changesInPages yields the exchanges that carry some records.
func changesInPages[T any](values []T) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for len(values) > 0 {
			list, n := encodePage(values, pageSize)
			values = values[n:]
			if !yield(slices.Concat([]byte(`{"changed":`), list, []byte("}"))) {
				return
			}
		}
	}
}

// page names a part of a selection, as in exchange.
type page struct {
	wanted Selection
	after  string
	limit  int
}

// query is the request for the records of a page that differ from this node's.
func (s *Set[T]) query(p page) []byte {
	known := s.checksums(p.wanted)
	maps.DeleteFunc(known, func(id string, _ uint32) bool { return id <= p.after })
	args, _ := json.Marshal(exchange[T]{Wanted: &p.wanted, Known: known, After: p.after, Limit: p.limit}) // plain data
	return args
}

// take merges the response for a page, and returns the next page, if there may be one.
func (s *Set[T]) take(p page, response []byte) (*page, error) {
	var values []T
	if err := json.Unmarshal(response, &values); err != nil {
		return nil, err
	}
	s.receive(values)

	// A node that knows no pages sends everything each time, so its last id does not advance.
	if len(response) <= p.limit || len(values) == 0 || values[len(values)-1].ID() <= p.after {
		return nil, nil //nolint:nilnil // it was the last page
	}
	p.after = values[len(values)-1].ID()
	return &p, nil
}

// fetchRest takes the response for a page, and fetches those that follow it.
func (s *Set[T]) fetchRest(ctx context.Context, node string, first page, response []byte) error {
	next, err := s.take(first, response)
	for next != nil && err == nil {
		result := s.fetchPage(ctx, node, *next)
		next, err = result.next, result.err
	}
	return err
}

type fetchedPage struct {
	next  *page
	bytes int // of the request and the response
	took  time.Duration
	err   error
}

func (s *Set[T]) fetchPage(ctx context.Context, node string, p page) fetchedPage {
	args, began := s.query(p), time.Now()
	response, err := s.options.Nodes.Ask(ctx, node, s.Request(), args)
	result := fetchedPage{bytes: len(args) + len(response), took: time.Since(began), err: err}
	if err == nil {
		result.next, result.err = s.take(p, response)
	}
	return result
}

// flight is a page that has been requested.
type flight struct {
	fetchedPage
	buckets int // 0: it continues an earlier page
	charged int // to the window
}

// fetchDiffering fetches the selected records of the buckets in which a node differs. It takes that node's digests,
// and the time that their request has taken.
func (s *Set[T]) fetchDiffering(ctx context.Context, node string, wanted Selection, summary []byte, roundTrip time.Duration) (failure error) {
	var theirs digests
	if err := json.Unmarshal(summary, &theirs); err != nil {
		return err
	}

	// Each node's copy begins at another bucket, and skips those that a copy from another node has brought meanwhile.
	left := make([]int, buckets)
	for i := range left {
		left[i] = (i + bucketOf(node)) % buckets
	}
	skipEqual := func() {
		own, _ := s.summary(wanted)
		left = slices.DeleteFunc(left, func(b int) bool { return theirs[b] == 0 || theirs[b] == own[b] })
	}

	var g run.Parallel
	landed, w := make(chan flight), newWindow(roundTrip)
	start := func(p page, f flight) {
		w.inFlight += f.charged
		g.Go(func() error {
			f.err = errors.New("the copy of a page has panicked")
			defer func() { landed <- f }()
			f.fetchedPage = s.fetchPage(ctx, node, p)
			return nil
		})
	}

	for skipEqual(); ; skipEqual() {
		for failure == nil && len(left) > 0 && w.hasRoom() {
			n := min(w.bucketsInPage(), len(left))
			start(page{wanted: wanted.inBuckets(left[:n]), limit: w.pageLimit()}, flight{buckets: n, charged: n * w.bucketSize})
			left = left[n:]
		}
		if w.inFlight == 0 {
			return cmp.Or(failure, g.Wait())
		}

		f := <-landed
		w.land(f)
		failure = cmp.Or(failure, f.err)
		if f.next != nil && failure == nil {
			f.next.limit = w.pageLimit()
			start(*f.next, flight{charged: min(f.charged, w.pageLimit())})
		}
	}
}
