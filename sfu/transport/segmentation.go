package transport

import (
	"fmt"
	"slices"
)

// Segmentation says whether a socket lets the kernel split one message into several packets (UDP GSO), which saves CPU time.
type Segmentation int

// The choices of Segmentation.
const (
	SegmentationAuto Segmentation = iota // on, except on kernels that are known to corrupt such packets
	SegmentationOn                       // wherever the kernel offers it
	SegmentationOff
)

// chooseSegmentation turns off what the kernel offers, if the options or the kernel's release call for that.
func (s *Socket) chooseSegmentation(release string) {
	switch {
	case s.options.Segmentation == SegmentationOff:
		s.trains = false
	case s.options.Segmentation == SegmentationAuto && s.trains && corruptsSegments(release):
		s.trains = false
		s.log.Info("UDP segmentation is off, because this kernel may corrupt video with it. If the kernel is patched, FJ_WEBRTC_UDP_SEGMENTATION=true saves CPU time.",
			"kernel", release)
	}
}

// corruptsSegments reports whether a release of Linux may write wrong UDP lengths and checksums on some network
// cards, without any error. Commit b10b446ce7ad began that in 7.0. Its two fixes are in 7.1 and in later
// releases of 7.0, but Tailscale avoids the fault up to 7.1.4. So does Fjord, because a doubt costs only CPU time.
func corruptsSegments(release string) bool {
	version := make([]int, 3)
	_, _ = fmt.Sscanf(release, "%d.%d.%d", &version[0], &version[1], &version[2]) // a missing number is 0
	return slices.Compare(version, []int{7, 0, 0}) >= 0 && slices.Compare(version, []int{7, 1, 4}) <= 0
}
