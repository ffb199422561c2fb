package eventlog

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
)

// StreamID identifies the records of one run of one node. It is random, and never 0.
type StreamID uint64

// Position identifies a record on every node. Sequence numbers rise within a stream, with gaps.
type Position struct {
	Stream StreamID
	Seq    uint64
}

// Stamp orders all records: as appended within a stream, and by the nodes' clocks between streams.
type Stamp struct {
	Position
	Time int64 // of the append, in Unix microseconds
}

// Compare returns the order of two stamps.
func (a Stamp) Compare(b Stamp) int {
	return cmp.Or(cmp.Compare(a.Time, b.Time), cmp.Compare(a.Stream, b.Stream), cmp.Compare(a.Seq, b.Seq))
}

// Class decides which records are dropped first at the size limit. Its values are stored.
type Class uint8

// The classes.
const (
	Routine   Class = iota // tracks and metadata, which a client can produce at will
	Essential              // joins, leaves and all else
)

// Record is one notification. It goes between nodes as JSON: fields may be added, but not renamed.
type Record struct {
	Stamp
	Class Class
	At    int64  // when the event happened, in Unix milliseconds
	ID    string // the webhook-id
	Room  string
	URL   string `json:",omitzero"` // of its webhook, if it has one
	// Subject is set if a later record of the room with the same subject supersedes this one.
	Subject string `json:",omitzero"`
	Message []byte // package notification encodes it, and Detail
	Detail  []byte `json:",omitzero"`
	// Urgent is set for Append only, if the record begins a connection or ends a room. See Log.AwaitUrgent.
	Urgent bool `json:"-"`
}

// IsVerbatim reports whether a Record's Message is no notification, but the body of a webhook in the
// format of another product. Neither a protobuf message nor Fjord's own JSON begins like that.
func IsVerbatim(message []byte) bool { return bytes.HasPrefix(message, []byte(`{"event":`)) }

var errMalformed = errors.New("malformed page of events")

// appendRecord writes the record's length, four numbers and six texts. A later release may add
// fields at the end.
func appendRecord(data []byte, r Record) []byte {
	start := len(data)
	data = append(data, 0, 0, 0, 0)
	for _, n := range [...]uint64{r.Seq, uint64(r.Time), uint64(r.Class), uint64(r.At)} {
		data = binary.AppendUvarint(data, n)
	}
	for _, text := range [...]string{r.ID, r.Room, r.URL, r.Subject} {
		data = appendText(data, text)
	}
	data = appendText(appendText(data, r.Message), r.Detail)
	binary.BigEndian.PutUint32(data[start:], uint32(len(data)-start-4))
	return data
}

func appendText[T string | []byte](data []byte, text T) []byte {
	return append(binary.AppendUvarint(data, uint64(len(text))), text...)
}

// decodePage returns the records in the given slots. Their Message and Detail share data's memory.
func decodePage(key PageKey, data []byte, want slots) ([]Record, error) {
	var records []Record
	for next := uint64(0); len(data) > 0; {
		if len(data) < 4 || uint64(binary.BigEndian.Uint32(data)) > uint64(len(data)-4) {
			return nil, errMalformed
		}
		end := 4 + int(binary.BigEndian.Uint32(data))
		d := decoder{data: data[4:end]}
		data = data[end:]
		at := Position{key.Stream, d.number()}
		if want&at.slot() != 0 {
			records = append(records, d.record(at))
		}
		if d.failed || at.page() != key || at.Seq < next || len(records) > pageSlots {
			return nil, errMalformed
		}
		next = at.Seq + 1
	}
	return records, nil
}

type decoder struct {
	data   []byte
	failed bool
}

func (d *decoder) record(at Position) Record {
	return Record{
		Stamp: Stamp{at, int64(d.number())}, Class: Class(d.number()), At: int64(d.number()),
		ID: string(d.text()), Room: string(d.text()), URL: string(d.text()), Subject: string(d.text()),
		Message: d.text(), Detail: d.text(),
	}
}

func (d *decoder) number() uint64 {
	n, size := binary.Uvarint(d.data)
	if size <= 0 {
		d.failed = true
		return 0
	}
	d.data = d.data[size:]
	return n
}

func (d *decoder) text() []byte {
	size := d.number()
	if size > uint64(len(d.data)) {
		d.failed = true
	}
	if d.failed || size == 0 {
		return nil
	}
	text := d.data[:size:size]
	d.data = d.data[size:]
	return text
}
