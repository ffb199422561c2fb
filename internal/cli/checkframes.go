package cli

import (
	"context"
	"errors"
	"time"

	"github.com/fjord-media/fjord/internal/cli/mediaclient"
)

// The test call's camera sends about 1 Mbit/s.
const (
	cameraPacketSize   = 1100
	cameraFramePackets = 4
)

const (
	burstRounds = 4               // so that a lossy link does not pass for a fault of the server
	burstLimit  = time.Second / 2 // for the response to one request
	framesLimit = 4 * time.Second // for callPackets of whole frames
)

const segmentationAdvice = "Set FJ_WEBRTC_UDP_SEGMENTATION=false there, because its kernel or network card probably corrupts segmented UDP."

var (
	errSegmentsLost = errors.New("Single packets arrive, but not those that the server sends together, so calls have audio without video. " + segmentationAdvice)
	errFramesLost   = errors.New("Small video frames arrive, but not those of a camera. Is the link slower than 1 Mbit/s?")
)

// checkFrames follows frames of one packet, which have arrived, with those of a camera.
func checkFrames(ctx context.Context, camera *mediaclient.Source, viewer *mediaclient.Client, track string, udp bool) error {
	if udp && losesSegments(ctx, viewer, track) {
		return errSegmentsLost
	}

	ctx, cancel := context.WithTimeout(ctx, framesLimit)
	defer cancel()
	camera.SetPackets(cameraFramePackets)
	whole := func() bool { return viewer.Received(track).LaterPackets >= callPackets }
	if viewer.Await(ctx, whole) != nil {
		return errFramesLost
	}
	return nil
}

// losesSegments asks for retransmissions. The server sends those of one request in one segmented message,
// whereas it does so with a frame only if its packets happen to arrive together.
func losesSegments(ctx context.Context, viewer *mediaclient.Client, track string) bool {
	repeats := func(packets int) bool {
		ctx, cancel := context.WithTimeout(ctx, burstLimit)
		defer cancel()
		return viewer.AwaitRepeats(ctx, track, packets) == nil
	}

	singles := 0
	for range burstRounds {
		if repeats(cameraFramePackets) {
			return false
		}
		if repeats(1) {
			singles++
		}
	}
	return singles > burstRounds/2
}
