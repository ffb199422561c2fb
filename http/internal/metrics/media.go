package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/fjord-media/fjord/sfu"
	"github.com/fjord-media/fjord/sfu/tally"
)

// NewMedia makes the collector of the fjord_sfu_* metrics. stats is asked for each of them,
// and gives what it counted a moment ago when it is asked again.
func NewMedia(stats func() sfu.Stats) prometheus.Collector {
	return append(totals(stats), paths(stats), distributions(stats))
}

// totals are the rooms with media, and what went through them.
func totals(stats func() sfu.Stats) Collectors {
	gauge := func(name, help string, value func(sfu.Stats) int) prometheus.Collector {
		return Gauge("fjord_sfu_"+name, help, func() float64 { return float64(value(stats())) })
	}
	count := func(name, help string, value func(sfu.Totals) int64) prometheus.Collector {
		return Counter("fjord_sfu_"+name, help, func() int64 { return value(stats().Total) })
	}
	return Collectors{
		gauge("rooms", "Rooms with media", func(s sfu.Stats) int { return len(s.Rooms) }),
		gauge("endpoints", "Connected endpoints", func(s sfu.Stats) int { return s.Total.Endpoints }),
		gauge("tracks", "Published tracks", func(s sfu.Stats) int { return s.Total.Tracks }),
		gauge("unmuted_peer_tracks", "Tracks of WebRTC peers that are not muted", func(s sfu.Stats) int { return s.Total.UnmutedPeerTracks }),
		count("peer_packets_total", "Media packets from WebRTC peers, without components and agents", func(t sfu.Totals) int64 { return t.PeerPackets }),
		count("received_packets_total", "Media packets from publishers, counted by sequence number", func(t sfu.Totals) int64 { return t.Received.Packets }),
		count("received_bytes_total", "Media bytes received from publishers", func(t sfu.Totals) int64 { return t.Received.Bytes }),
		count("sent_packets_total", "Media packets sent to subscribers, without retransmissions", func(t sfu.Totals) int64 { return t.Sent.Packets }),
		count("sent_bytes_total", "Media bytes sent to subscribers, without retransmissions", func(t sfu.Totals) int64 { return t.Sent.Bytes }),
		count("key_frames_total", "Key frames received from publishers", func(t sfu.Totals) int64 { return t.KeyFrames }),
		count("key_frame_requests_total", "Key frame requests (PLI) sent to publishers", func(t sfu.Totals) int64 { return t.KeyFrameRequests }),
		Counter("fjord_sfu_dropped_data_packets_total", "Lossy data packets dropped: sender too fast or not known yet, or receiver or link too slow", func() int64 { return stats().DataDropped }),
	}
}

// paths are the counters of the way of packets.
func paths(stats func() sfu.Stats) Collectors {
	count := func(name, help string, value func(tally.Sums) int64) prometheus.Collector {
		return Counter("fjord_sfu_"+name, help, func() int64 { return value(stats().Path) })
	}
	return Collectors{
		count("missing_packets_total", "RTP packets from publishers missing when later ones arrived", func(p tally.Sums) int64 { return p.Missing }),
		count("lost_packets_total", "Missing packets that never arrived", func(p tally.Sums) int64 { return p.Lost }),
		count("restored_packets_total", "Missing packets that publishers retransmitted (RTX)", func(p tally.Sums) int64 { return p.Restored }),
		count("dropped_packets_total", "RTP packets from publishers dropped: server overloaded", func(p tally.Sums) int64 { return p.Dropped }),
		count("nacks_sent_total", "Packets requested from publishers for retransmission (NACK)", func(p tally.Sums) int64 { return p.Asked }),
		count("nacks_received_total", "Packets that subscribers requested for retransmission (NACK)", func(p tally.Sums) int64 { return p.Wanted }),
		count("retransmitted_packets_total", "Packets sent to subscribers again", func(p tally.Sums) int64 { return p.Repeated }),
		count("reported_lost_packets_total", "Packets that subscribers reported lost", func(p tally.Sums) int64 { return p.Unreceived }),
		count("unsent_packets_total", "RTP packets to subscribers dropped: not accepted by the kernel", func(p tally.Sums) int64 { return p.Unsent }),
		count("unread_packets_total", "RTP packets dropped: too late or undecodable for a stream, recording or phone call", func(p tally.Sums) int64 { return p.Unread }),
		count("key_frame_requests_received_total", "Key frame requests from subscribers (PLI, FIR)", func(p tally.Sums) int64 { return p.KeyFrames }),
		count("malformed_packets_total", "RTP packets from publishers dropped: malformed RED payload or dependency descriptor", func(p tally.Sums) int64 { return p.Malformed }),
		count("red_recovered_packets_total", "Missing audio packets recovered from a publisher's RED", func(p tally.Sums) int64 { return p.Recovered }),
		count("red_sent_packets_total", "Audio packets sent to subscribers with RED", func(p tally.Sums) int64 { return p.Redundant }),
		count("refused_retransmissions_total", "Retransmissions not sent: over the subscriber's send budget or the retry limit", func(p tally.Sums) int64 { return p.Refused }),
		count("paced_packets_total", "Video packets that waited in a subscriber's pacer", func(p tally.Sums) int64 { return p.Paced }),
		count("video_pauses_total", "Times that a video was paused, or skipped ahead, because a subscriber's bandwidth was too low", func(p tally.Sums) int64 { return p.Pauses }),
		count("data_messages_dropped_total", "Data channel messages that were not sent: lossy ones that would be late or whose client is not connected, and any for a closed channel or above the client's max-message-size", func(p tally.Sums) int64 { return p.DataDropped }),
	}
}

// distributions are the histograms, and the metrics with a label.
type distributions func() sfu.Stats

var (
	jitter     = prometheus.NewDesc("fjord_sfu_jitter_seconds", "Jitter of each publisher's stream, sampled once a second", nil, nil)
	queueAge   = prometheus.NewDesc("fjord_sfu_queue_age_seconds", "Time that sampled packets waited to be forwarded", nil, nil)
	latency    = prometheus.NewDesc("fjord_sfu_latency_seconds", "Time from the arrival of a sampled packet until it was sent to all subscribers", nil, nil)
	variants   = prometheus.NewDesc("fjord_sfu_forwarded_variants", "Subscriptions by the simulcast variant they receive", []string{"variant"}, nil)
	transports = prometheus.NewDesc("fjord_sfu_peers", "Connected WebRTC peers by the transport of their media", []string{"transport"}, nil)

	rejoins            = prometheus.NewDesc("fjord_sfu_rejoins_total", "Times that a client gave up its media connection and joined again", []string{"cause"}, nil)
	dataLosses         = prometheus.NewDesc("fjord_sfu_data_losses_total", "Times that a peer had to reconnect because it may have missed reliable data packets", []string{"cause"}, nil)
	failedNegotiations = prometheus.NewDesc("fjord_sfu_failed_negotiations_total", "SDP negotiations that failed in the client or the server", []string{"cause"}, nil)
)

// Describe implements prometheus.Collector.
func (distributions) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{jitter, queueAge, latency, variants, transports, rejoins, failedNegotiations, dataLosses} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (read distributions) Collect(ch chan<- prometheus.Metric) {
	stats := read()
	for desc, d := range map[*prometheus.Desc]tally.Distribution{jitter: stats.Path.Jitter, queueAge: stats.Path.Queue, latency: stats.Path.Latency} {
		ch <- prometheus.MustNewConstHistogram(desc, uint64(d.Count()), d.Sum.Seconds(), d.Cumulative())
	}
	for desc, counts := range map[*prometheus.Desc]map[string]int64{rejoins: stats.Rejoins, failedNegotiations: stats.FailedNegotiations, dataLosses: stats.DataLosses} {
		for cause, n := range counts {
			emit(ch, desc, prometheus.CounterValue, float64(n), cause)
		}
	}
	for transport, n := range peersByTransport(stats) {
		emit(ch, transports, prometheus.GaugeValue, float64(n), transport)
	}
	for variant, n := range forwardedVariants(stats) {
		emit(ch, variants, prometheus.GaugeValue, float64(n), variant)
	}
}

func peersByTransport(stats sfu.Stats) map[string]int {
	count := map[string]int{"udp": 0, "tcp": 0, "tls": 0}
	for _, r := range stats.Rooms {
		for _, e := range r.Endpoints {
			if e.Path != "" {
				count[e.Path]++
			}
		}
	}
	return count
}

// forwardedVariants counts subscriptions.
func forwardedVariants(stats sfu.Stats) map[string]int {
	count := map[string]int{"l": 0, "m": 0, "h": 0, "none": 0}
	for _, r := range stats.Rooms {
		for _, e := range r.Endpoints {
			for _, t := range e.Receives {
				if t.Variant == "" {
					t.Variant = "none"
				}
				count[t.Variant]++
			}
		}
	}
	return count
}
