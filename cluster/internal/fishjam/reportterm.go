package fishjam

import (
	"encoding/json"
	"fmt"
	"strconv"

	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/node/etf"
)

// maxReport bounds the JSON of a connection, which has little beside its escaped identity.
const maxReport = 64 << 10

// reportMap has the connection as JSON text, which keeps the numbers of attributes as they are.
func reportMap(r room.PeerReport) etf.Map {
	text, _ := json.Marshal(r.Connection) // its attributes came as JSON
	return etf.Map{
		{Key: etf.Atom("room_id"), Value: []byte(r.ID)},
		{Key: etf.Atom("peer_id"), Value: []byte(r.Connection.Peer)},
		{Key: etf.Atom("report"), Value: text},
		{Key: etf.Atom("life"), Value: []byte(strconv.FormatInt(r.Life, 10))},
		{Key: etf.Atom("inferred"), Value: etf.Bool(r.Inferred)},
	}
}

func parseReport(id room.ID, m etf.Map) (room.Event, error) {
	r := room.PeerReport{ID: id}
	text, _ := field(m, "report").([]byte)
	life, _ := field(m, "life").([]byte)
	r.Inferred, _ = termJSON(field(m, "inferred")).(bool)
	r.Life, _ = strconv.ParseInt(string(life), 10, 64) // 0: unknown
	if len(text) > maxReport || json.Unmarshal(text, &r.Connection) != nil || r.Connection.LeftAt == nil || r.Connection.Reason == nil {
		return nil, fmt.Errorf("notification peer_report: %w", ErrTerm)
	}
	return r, nil
}
