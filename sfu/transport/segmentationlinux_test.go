//go:build linux

package transport

import "testing"

func TestSegmentationFollowsTheKernelAndTheOption(t *testing.T) {
	const packets = 10
	for _, c := range []struct {
		release  string
		option   Segmentation
		messages int
	}{
		{"6.19.14", SegmentationAuto, 1},
		{"7.0-rc1", SegmentationAuto, packets},
		{"7.0.0-14-generic", SegmentationAuto, packets},
		{"7.0.14-6-pve", SegmentationAuto, packets},
		{"7.1.4+deb14-amd64", SegmentationAuto, packets},
		{"7.1.5", SegmentationAuto, 1},
		{"7.10.0", SegmentationAuto, 1},
		{"", SegmentationAuto, 1},
		{"7.0.14-6-pve", SegmentationOn, 1},
		{"6.17.0-41-generic", SegmentationOff, packets},
	} {
		_, route, conn := receiver(t)
		s := listen(t, Options{Segmentation: c.option, kernelRelease: func() string { return c.release }})
		got := sendBurst(t, newRoute(s, route.addr, via{}), conn, packets)
		if got != c.messages {
			t.Errorf("%+v: %d messages", c, got)
		}
	}

	if release := kernelRelease(); release == "" || release[0] < '1' || release[0] > '9' {
		t.Errorf("this kernel is %q", release)
	}
}
