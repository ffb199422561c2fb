package server

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fjord-media/fjord/cluster"
	"github.com/fjord-media/fjord/internal/server/diagnostics"
	"github.com/fjord-media/fjord/internal/wire/overview"
	"github.com/fjord-media/fjord/sfu"
)

// spanningMetrics is a prometheus.Collector that has nothing while rooms don't span.
type spanningMetrics struct{ cluster *cluster.Cluster }

func (spanningMetrics) Describe(chan<- *prometheus.Desc) {}

func (m spanningMetrics) Collect(out chan<- prometheus.Metric) {
	status, ok := m.cluster.Spanning()
	if !ok {
		return
	}
	type labels = prometheus.Labels
	put := func(name, help string, value float64, l labels) {
		kind := prometheus.GaugeValue
		if strings.HasSuffix(name, "_total") {
			kind = prometheus.CounterValue
		}
		out <- prometheus.MustNewConstMetric(prometheus.NewDesc(name, help, nil, l), kind, value)
	}
	put("fjord_rooms_spanning", "Rooms in which this node takes part with other nodes.", float64(status.SharedRooms), nil)
	put("fjord_takeovers_total", "Rooms taken over from lost nodes.", float64(status.Takeovers), nil)
	put("fjord_takeover_seconds_total", "Time from a lost node's last heartbeat to the takeover, summed over its rooms.", status.TakeoverTime.Seconds(), nil)
	const moves = "Attempts to move a peer's connection from this node to another, by result."
	put("fjord_moves_total", moves, float64(status.Moved), labels{"result": "moved"})
	put("fjord_moves_total", moves, float64(status.MovesFailed), labels{"result": "failed"})
	put("fjord_webhook_held", "Notifications held back until another node has sent older ones.", float64(status.HeldWebhooks), nil)
	put("fjord_tombstones", "Deleted rooms and peers that are remembered for absent nodes.", float64(status.Tombstones), nil)
	states := map[string]float64{overview.LinkUp: 0, overview.LinkDown: 0}
	for _, t := range status.Trunks {
		states[diagnostics.TrunkState(t)]++
		node := labels{"node": t.Node}
		put("fjord_trunk_rtt_seconds", "Round trip time of the trunk to a node.", t.RoundTrip.Seconds(), node)
		put("fjord_trunk_lost_total", "RTP packets from a node that were lost for good.", float64(t.Lost), node)
		put("fjord_trunk_repaired_total", "RTP packets from a node that were lost and retransmitted.", float64(t.Repaired), node)
		put("fjord_trunk_refused_total", "Retransmissions to a node that were refused because of their rate limit.", float64(t.Refused), node)
		put("fjord_trunk_budget_bits_per_second", "Send budget of a congested trunk; 0 without a limit.", float64(t.Budget), node)
		put("fjord_trunk_paused_videos", "Videos that are not sent to a node for lack of bandwidth.", float64(t.Paused), node)
		for direction, flow := range map[string]sfu.Flow{"sent": t.Sent, "received": t.Received} {
			l := labels{"node": t.Node, "direction": direction}
			put("fjord_trunk_packets_total", "RTP packets on the trunk to a node.", float64(flow.Packets), l)
			put("fjord_trunk_bytes_total", "RTP payload bytes on the trunk to a node.", float64(flow.Bytes), l)
		}
		for _, variant := range []string{"audio", "l", "m", "h"} {
			put("fjord_trunk_variants", "Audio tracks and video layers being sent to a node.", float64(t.Sending[variant]), labels{"node": t.Node, "variant": variant})
		}
	}
	for state, n := range states {
		put("fjord_trunks", "Trunks to other nodes, by state.", n, labels{"state": state})
	}
}
