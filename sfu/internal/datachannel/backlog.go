package datachannel

import (
	"slices"
	"time"
)

// backlog is the messages that wait for a channel to open, or for room in the flight. Its flows get
// equal shares of the bytes (weighted fair queueing), so a short message does not wait for a file.
type backlog struct {
	budget *Budget
	fail   func(error) // empties it

	flows             []*flow // none is empty
	bytes, lossyBytes int
	clock             int64 // virtual time, in bytes
}

type flowID struct {
	label, source string
	lossy         bool
}

// flow is the messages that must keep their order.
type flow struct {
	flowID
	messages []waiting
	bytes    int
	start    int64 // the virtual time of the first message
}

type waiting struct {
	payload      []byte
	sent, queued time.Time // of a lossy one
}

func (f *flow) finish() int64 { return f.start + int64(cost(f.messages[0].payload)) }

func (q *backlog) counter(f *flow) *int {
	if f.lossy {
		return &q.lossyBytes
	}
	return &q.bytes
}

func (q *backlog) push(id flowID, m waiting) {
	q.budget.mu.Lock()
	defer q.budget.mu.Unlock()
	i := slices.IndexFunc(q.flows, func(f *flow) bool { return f.flowID == id })
	if i < 0 {
		i, q.flows = len(q.flows), append(q.flows, &flow{flowID: id, start: q.clock})
	}
	f := q.flows[i]
	f.messages, f.bytes = append(f.messages, m), f.bytes+cost(m.payload)
	*q.counter(f) += cost(m.payload)
	q.budget.hold(q, m.payload)
}

// pop removes the first message of a flow, and the flow with its last.
func (q *backlog) pop(f *flow) waiting {
	q.budget.mu.Lock()
	defer q.budget.mu.Unlock()
	m := pop(&f.messages)
	f.bytes -= cost(m.payload)
	*q.counter(f) -= cost(m.payload)
	if f.bytes == 0 {
		q.flows = slices.DeleteFunc(q.flows, func(o *flow) bool { return o == f })
	}
	q.budget.release(q, m.payload)
	return m
}

// next removes the message whose turn it is, among the flows that are ready. Without one, the flow is nil.
func (q *backlog) next(ready func(*flow) bool) (first *flow, m waiting) {
	for _, f := range q.flows {
		if (first == nil || f.finish() < first.finish()) && ready(f) {
			first = f
		}
	}
	if first == nil {
		return nil, m
	}
	start, finish := first.start, first.finish()
	q.clock = max(q.clock, min(max(q.clock+(finish-start)/int64(len(q.flows)), start), finish))
	first.start = finish
	return first, q.pop(first)
}

// drop removes messages from the head of each flow while they match, and returns their number.
func (q *backlog) drop(matches func(*flow, waiting) bool) (n int) {
	for i := len(q.flows) - 1; i >= 0; i-- {
		for f := q.flows[i]; f.bytes > 0 && matches(f, f.messages[0]); n++ {
			q.pop(f)
		}
	}
	return n
}

// take removes all messages. It returns the reliable ones and their sources, by label.
func (q *backlog) take() (messages map[string][][]byte, sources map[string][]string) {
	messages, sources = map[string][][]byte{}, map[string][]string{}
	for len(q.flows) > 0 {
		f := q.flows[0]
		if m := q.pop(f); !f.lossy {
			messages[f.label], sources[f.label] = append(messages[f.label], m.payload), append(sources[f.label], f.source)
		}
	}
	return messages, sources
}

// put adds the result of take.
func (q *backlog) put(messages map[string][][]byte, sources map[string][]string) {
	for label, list := range messages {
		for i, payload := range list {
			q.push(flowID{label: label, source: sources[label][i]}, waiting{payload: payload})
		}
	}
}
