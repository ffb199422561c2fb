package relay

import (
	"bytes"
	"encoding/json"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/base/jsonvalue"
	"github.com/fjord-media/fjord/internal/rules/grant"
	"github.com/fjord-media/fjord/sfu/internal/connection"
	"github.com/fjord-media/fjord/sfu/internal/dialect"
	"github.com/fjord-media/fjord/sfu/internal/messagelog"
	"github.com/fjord-media/fjord/sfu/internal/packetbus"
	"github.com/fjord-media/fjord/sfu/internal/subscription"
)

// A session crosses between nodes as a snapshot and a report. Each is one JSON object, to which every
// part adds its own fields. Fields may be added, but not renamed.

// Snapshot is what the target of a move needs to receive the client's packets, except for the keys.
type Snapshot = withDialect[SnapshotParts]

// SnapshotParts are the fields of a snapshot that no dialect owns.
type SnapshotParts struct {
	Dialect string `json:",omitzero"` // see sfu.PeerOptions.Dialect
	connection.Snapshot
}

// Report is the last state of a session: all that the client knows, and the highest numbers that were
// sent to it.
type Report = withDialect[ReportParts]

// ReportParts are the fields of a report that no dialect owns.
type ReportParts struct {
	Messages     []uint64         // delivered since the move began
	Inbox        *SavedInbox      `json:",omitzero"` // nil in a checkpoint
	Packets      *packetbus.Saved `json:"PacketPort,omitzero"`
	Metadata     json.RawMessage
	Permissions  dialect.Permissions
	Grants       grant.Set          `json:",omitzero"`
	MutedSources []string           `json:",omitzero"`
	Selection    *dialect.Selection `json:",omitzero"`
	Others       []RemoteEndpoint

	connection.Report
	subscription.State
}

// withDialect adds the fields of a dialect, which only that dialect can read.
type withDialect[T any] struct {
	Parts   T
	Dialect json.RawMessage // an object; after decoding, the whole one
}

func (w withDialect[T]) MarshalJSON() ([]byte, error) {
	text, err := jsonvalue.Encode(w.Parts)
	if err != nil {
		return nil, err
	}
	fields, isObject := bytes.CutPrefix(w.Dialect, []byte("{"))
	if !isObject || string(fields) == "}" {
		return text, nil
	}
	return slices.Concat(bytes.TrimSuffix(text, []byte("}")), []byte(","), fields), nil
}

func (w *withDialect[T]) UnmarshalJSON(text []byte) error {
	w.Dialect = bytes.Clone(text)
	return json.Unmarshal(text, &w.Parts)
}

// SavedInbox is an inbox in a report.
type SavedInbox struct {
	Age    time.Duration
	Cursor messagelog.Cursor
}
