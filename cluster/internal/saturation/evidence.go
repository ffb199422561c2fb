// Package saturation decides whether a node cannot keep up with its media, because it lacks CPU time or
// its link is full. The process's own CPU use shows neither a busy neighbour nor the link.
package saturation

import (
	"time"

	"github.com/fjord-media/fjord/internal/wire/mediaload"
)

// cause is why a node did not keep up in one period.
type cause string

const (
	none     cause = ""
	lacksCPU cause = "cpu"
	fullLink cause = "link"
)

const (
	// minPackets is the number of drops in a period below which they are ignored.
	minPackets = 10
	// minViewers, and minRooms where the kernel shows nothing, exclude the network of one client or one meeting.
	minViewers = 3
	minRooms   = 3
	// A viewer is lossy from this share of its packets.
	lossyShare = 0.05
	// A viewer whose estimate is below its tracks' bitrate is limited if it gets less than this share.
	limitedShare = 0.7
	// longQueue is the time that the bytes in the kernel's send queue take at the current rate.
	longQueue = 20 * time.Millisecond
	// A queue that takes standingQueue, and is still longer a period later, is no burst. It must also exceed
	// neighbourQueue, which is more than Linux holds for one address on the link that does not respond.
	standingQueue  = 150 * time.Millisecond
	neighbourQueue = 256 << 10
	// Congestion control empties such a queue within seconds, so impaired viewers count for growthLasts after it.
	growthLasts = 6 * time.Second

	// These generous rates, in datagrams per second, add up to more than a node's regular input.
	videoRate, audioRate, clientRate = 1500, 150, 100
)

// reading has the counters of one moment.
type reading struct {
	at     time.Time
	media  mediaload.Counters
	udp    udpCounters
	queued int64 // bytes of the media port that wait in the kernel for the interface

	// The rest is read only after a sign of trouble.
	census  *mediaload.Census
	cpu     cpuTimes
	busyCPU bool      // the process uses most of its CPUs, or is throttled
	grewAt  time.Time // see lastGrowth
}

// suspicious reports whether the next periods need a census.
func suspicious(before, now reading) bool {
	a, b := before.media, now.media
	lost := b.KernelDropped - a.KernelDropped + b.Dropped - a.Dropped + b.Unsent - a.Unsent + b.ReportedLost - a.ReportedLost
	return lost >= minPackets || b.LateAudio-a.LateAudio >= minPackets || now.udp.refused > before.udp.refused || now.queued > 0
}

// judge examines the period between two readings.
func judge(before, now reading) cause {
	if before.census == nil || now.census == nil {
		return none
	}
	viewers := compareViewers(before, now)
	switch {
	case isShortOfCPU(before, now, viewers):
		return lacksCPU
	case isLinkFull(before, now, viewers):
		return fullLink
	}
	return none
}

// audience summarizes the viewers in a period.
type audience struct {
	count, lossy, impaired, silent int // impaired: lossy or limited; silent: without receiver reports
	lossyRooms                     int
	packets, bytes                 int64
	mostPackets                    int64 // to one viewer
	seconds                        float64
}

func compareViewers(before, now reading) (a audience) {
	a.seconds = now.at.Sub(before.at).Seconds()
	lossyRooms := map[string]bool{}
	for id, v := range now.census.Viewers {
		was, known := before.census.Viewers[id]
		packets, bytes, lost := v.Packets-was.Packets, v.Bytes-was.Bytes, v.Lost-was.Lost
		if !known || packets < 0 || bytes < 0 || v.Offered == 0 {
			continue
		}
		a.count++
		a.packets, a.bytes, a.mostPackets = a.packets+packets, a.bytes+bytes, max(a.mostPackets, packets)
		switch {
		case lost > 0 && float64(lost) >= lossyShare*float64(packets):
			a.lossy++
			a.impaired++
			lossyRooms[id.Room] = true
		case v.Estimate < v.Offered && float64(8*bytes) < limitedShare*float64(v.Offered)*a.seconds:
			a.impaired++
		case !v.Reports:
			a.silent++
		}
	}
	a.lossyRooms = len(lossyRooms)
	return a
}

// most reports whether a number of viewers is at least two thirds of all.
func (a audience) most(n int) bool { return n >= minViewers && 3*n >= 2*a.count }

// bytesIn is what the viewers are sent in a time.
func (a audience) bytesIn(d time.Duration) float64 { return float64(a.bytes) * d.Seconds() / a.seconds }

// lastGrowth returns the time of the last reading at which a standing queue had grown.
func lastGrowth(before, now reading) time.Time {
	if before.census == nil || now.census == nil || now.queued <= max(before.queued, neighbourQueue) {
		return before.grewAt
	}
	viewers := compareViewers(before, now)
	if viewers.count < minViewers || float64(before.queued) < viewers.bytesIn(standingQueue) {
		return before.grewAt
	}
	return now.at
}

// isShortOfCPU needs more than drops, because a flood causes those too.
func isShortOfCPU(before, now reading, viewers audience) bool {
	dropped := now.media.Dropped - before.media.Dropped + now.media.KernelDropped - before.media.KernelDropped
	c := now.census
	regular := float64(videoRate*c.VideoTracks+audioRate*c.AudioTracks+clientRate*c.Clients) * now.at.Sub(before.at).Seconds()
	// The kernel's count includes what clients on the same machine receive.
	flooded := float64(now.udp.arrived-before.udp.arrived-viewers.packets) > regular
	late := now.media.LateAudio - before.media.LateAudio
	return (dropped >= minPackets || late >= minPackets) && !flooded && (now.busyCPU || now.cpu.starvedSince(before.cpu))
}

// isLinkFull needs the viewers to confirm a queue that does not grow, because a burst that is only delayed
// also fills it and the send buffer. Limited viewers alone mean nothing, since many have slow networks.
func isLinkFull(before, now reading, viewers audience) bool {
	unsent := now.media.Unsent - before.media.Unsent
	if unsent >= minPackets && unsent > 2*viewers.mostPackets && 20*unsent >= viewers.packets {
		return true // the errors of one viewer's route cannot explain that many
	}
	refused := now.udp.refused - before.udp.refused
	refuses := refused >= minPackets && 100*refused >= viewers.packets
	queues := now.queued > 0 && float64(now.queued) >= viewers.bytesIn(longQueue)
	switch {
	case now.grewAt.Equal(now.at):
		return true
	case refuses && now.queued > 0 && viewers.most(viewers.impaired+viewers.silent):
		return true
	case refuses || queues || now.at.Sub(now.grewAt) < growthLasts:
		// Congestion control pauses some viewers, and the others then get all their video.
		return viewers.impaired > 1 && 4*viewers.impaired >= viewers.count
	}
	return viewers.most(viewers.lossy) && viewers.lossyRooms >= minRooms // a limit beyond the machine
}
