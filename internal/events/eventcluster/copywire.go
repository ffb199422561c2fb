package eventcluster

import (
	"bytes"
	"compress/flate"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"sync"

	"github.com/fjord-media/fjord/internal/events/eventlog"
)

// maxCopyBytes is far above a batch, which ends after the page that takes it past 128 KiB.
const maxCopyBytes = 16 << 20

var errCopy = errors.New("malformed copy of events")

// copyRequest and copyResponse go between nodes as JSON: fields may be added, but not renamed. They
// identify the receiving process by its own stream, because a node can restart with the same name and
// Erlang creation, and without the records that it had acknowledged.
//
// A request is compressed with DEFLATE. The records follow its JSON after a line feed, because base64
// would hide the ids and URLs that they repeat.
type copyRequest struct {
	To      eventlog.StreamID // 0: not known yet
	Updates []eventlog.Update
	Sizes   []int // of the updates' records
}

type copyResponse struct {
	From  eventlog.StreamID
	Marks []eventlog.Marks
}

var compressors = sync.Pool{New: func() any {
	w, _ := flate.NewWriter(nil, flate.BestSpeed) // the level is valid
	return w
}}

func encodeCopy(to eventlog.StreamID, updates []eventlog.Update) []byte {
	request := copyRequest{To: to, Updates: slices.Clone(updates)}
	for i, u := range updates {
		request.Updates[i].Records, request.Sizes = nil, append(request.Sizes, len(u.Records))
	}
	var out bytes.Buffer // writing to it cannot fail
	w, _ := compressors.Get().(*flate.Writer)
	defer compressors.Put(w)
	w.Reset(&out)
	_ = json.NewEncoder(w).Encode(request)
	for _, u := range updates {
		_, _ = w.Write(u.Records)
	}
	_ = w.Close()
	return out.Bytes()
}

func decodeCopy(compressed []byte) (request copyRequest, err error) {
	data, err := io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(compressed)), maxCopyBytes))
	head, records, _ := bytes.Cut(data, []byte("\n"))
	if err != nil || json.Unmarshal(head, &request) != nil || len(request.Sizes) != len(request.Updates) {
		return request, errCopy
	}
	for i, size := range request.Sizes {
		if size < 0 || size > len(records) {
			return request, errCopy
		}
		request.Updates[i].Records, records = records[:size:size], records[size:]
	}
	return request, nil
}
