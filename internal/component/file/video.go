package file

import (
	"fmt"

	"github.com/fjord-media/fjord/internal/component/media/accessunit"

	"github.com/bluenviron/gortsplib/v5/pkg/format/rtpvp8"
	"github.com/bluenviron/gortsplib/v5/pkg/format/rtpvp9"
	"github.com/pion/rtp"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/sfu"
)

const videoRate = 90000

// videoWriter packetizes a frame and publishes it.
type videoWriter func(f frame, timestamp uint32) error

func videoConfig(codec string) sfu.TrackConfig {
	c := sfu.TrackConfig{Kind: sfu.Video, Codec: codec, ClockRate: videoRate}
	switch codec {
	case codecH264:
		c.Codec, c.FMTP = "H264", accessunit.FMTP
	case codecVP9:
		c.FMTP = "profile-id=0"
	}
	return c
}

// newVideoWriter takes H.264, VP8 or VP9. report gets damaged frames, and frames that browsers cannot play.
func newVideoWriter(codec string, feed *sfu.Feed, problems *component.Problems, report videoReports) (videoWriter, error) {
	var encoder interface {
		Init() error
		Encode([]byte) ([]*rtp.Packet, error)
	}
	switch codec {
	case codecH264:
		return newH264Writer(feed, problems, report)
	case codecVP8:
		encoder = &rtpvp8.Encoder{PayloadType: 96, PayloadMaxSize: maxPayload}
	default:
		encoder = &rtpvp9.Encoder{PayloadType: 96, PayloadMaxSize: maxPayload}
	}
	return func(f frame, timestamp uint32) error {
		packets, err := encoder.Encode(f.data)
		if err != nil || len(packets) == 0 {
			report.skipped(fmt.Errorf("a %s frame is damaged", codec))
			return nil
		}
		for _, p := range packets {
			if err := feed.Write(p.Payload, timestamp, p.Marker); err != nil {
				return err
			}
		}
		return nil
	}, encoder.Init()
}

// videoReports receives what is wrong with single frames.
type videoReports interface {
	skipped(error)
	unplayable(obstacle string)
}

func newH264Writer(feed *sfu.Feed, problems *component.Problems, report videoReports) (videoWriter, error) {
	out, err := accessunit.NewH264(feed, problems)
	var described *track // whose parameter sets out has
	return func(f frame, timestamp uint32) error {
		nals, err := splitNALs(f)
		if err != nil {
			report.skipped(err)
			return nil
		}
		if described != f.track {
			described, nals = f.track, append(accessunit.AVCRecordSets(f.track.config), nals...)
		}
		if obstacle := h264Obstacle(nals); obstacle != "" {
			report.unplayable(obstacle)
		}
		return out.Write(nals, timestamp)
	}, err
}
