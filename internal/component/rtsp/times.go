package rtsp

import (
	"github.com/bluenviron/gortsplib/v5"
	"github.com/bluenviron/gortsplib/v5/pkg/description"
	"github.com/pion/rtp"

	"github.com/fjord-media/fjord/internal/component/media/ingest"
)

// times keeps picture and sound of a camera together, by its reports (RFC 3550 §6.4.1). The
// packet that was fastest on its way counts.
type times struct {
	client *gortsplib.Client
	now    func() int64
	clock  ingest.Clock
}

// sampled is when the media of one of the camera's timestamps was sampled, on our clock.
func (t *times) sampled(media *description.Media, timestamp uint32) (at int64, ok bool) {
	made, ok := t.client.PacketNTP(media, &rtp.Packet{PayloadType: media.Formats[0].PayloadType(), Timestamp: timestamp})
	if !ok {
		return 0, false
	}
	return t.clock.Sampled(made.UnixNano(), t.now()), true
}
