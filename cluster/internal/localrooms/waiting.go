package localrooms

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fjord-media/fjord/internal/room"
)

// WaitsFor describes the peers and components that a drain waits for, with one phrase for each kind.
func (c *Rooms) WaitsFor(ctx context.Context) []string {
	componentKinds := map[string]string{"sip": "phone calls", "recording": "recordings", "hls": "HLS streams", "rtsp": "RTSP cameras", "rtmp": "RTMP streams"}
	kinds := roomsByKind{}
	if c.SpanningPeers != nil {
		c.SpanningPeers(kinds.note)
	}
	if c.OwnCalls != nil {
		c.OwnCalls(kinds.note)
	}
	rooms, _ := c.Local.List(ctx) // never fails
	for _, r := range rooms {
		for _, component := range r.Components {
			kinds.note(cmp.Or(componentKinds[component.Type], component.Type+" components"), r.ID)
		}
		for _, p := range r.Peers {
			if c.SpanningPeers == nil && p.Status == room.Connected {
				kinds.note("connected peers", r.ID)
			}
		}
	}
	return kinds.phrases()
}

// roomsByKind has a room once for each of its peers or components of a kind.
type roomsByKind map[string][]string

func (k roomsByKind) note(kind string, id room.ID) { k[kind] = append(k[kind], string(id)) }

func (k roomsByKind) phrases() (phrases []string) {
	const named = 3
	for _, kind := range slices.Sorted(maps.Keys(k)) {
		ids := slices.Compact(slices.Sorted(slices.Values(k[kind])))
		where := "room " + ids[0]
		if len(ids) > 1 {
			where = "rooms " + strings.Join(ids[:min(named, len(ids))], ", ")
		}
		if len(ids) > named {
			where += fmt.Sprintf(" and %d more", len(ids)-named)
		}
		if where = " in " + where; ids[0] == "" {
			where = ""
		}
		phrases = append(phrases, fmt.Sprintf("%s (%d%s)", kind, len(k[kind]), where))
	}
	return phrases
}
