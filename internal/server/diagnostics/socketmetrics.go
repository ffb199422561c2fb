package diagnostics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/fjord-media/fjord/internal/wire/mediaload"
	"github.com/fjord-media/fjord/sfu"
)

var (
	kernelDrops = prometheus.NewDesc("fjord_sfu_kernel_dropped_packets_total", "Datagrams to the media sockets that the kernel dropped: receive buffer full", nil, nil)
	lateAudio   = prometheus.NewDesc("fjord_sfu_late_audio_frames_total", "Audio frames of agents and phones that were decoded or played over 150 ms late", nil, nil)
	bufferSizes = prometheus.NewDesc("fjord_sfu_socket_buffer_bytes", "Size of the kernel's buffers of a media socket; 0 on other systems than Linux", []string{"direction"}, nil)
)

// SocketMetrics exports what the kernel reports of the media sockets, and the late audio.
func SocketMetrics(m *sfu.Monitor) prometheus.Collector {
	return socketMetrics{m.Load}
}

type socketMetrics struct{ source mediaload.Source }

func (socketMetrics) Describe(ch chan<- *prometheus.Desc) {
	ch <- kernelDrops
	ch <- bufferSizes
	ch <- lateAudio
}

func (m socketMetrics) Collect(ch chan<- prometheus.Metric) {
	c := m.source.Counters()
	ch <- prometheus.MustNewConstMetric(kernelDrops, prometheus.CounterValue, float64(c.KernelDropped))
	ch <- prometheus.MustNewConstMetric(lateAudio, prometheus.CounterValue, float64(c.LateAudio))
	ch <- prometheus.MustNewConstMetric(bufferSizes, prometheus.GaugeValue, float64(c.ReceiveBuffer), "receive")
	ch <- prometheus.MustNewConstMetric(bufferSizes, prometheus.GaugeValue, float64(c.SendBuffer), "send")
}
