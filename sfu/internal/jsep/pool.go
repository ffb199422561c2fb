package jsep

import "slices"

// Forwardable lists the codecs of a subscriber's m-line that Match may pick for some track: one for
// each format that is forwarded.
func Forwardable(l Line) (list []Codec) {
	for _, published := range []Codec{
		{Name: "opus", ClockRate: 48000},
		{Name: "VP8", ClockRate: 90000},
		{Name: "H264", ClockRate: 90000, FMTP: "packetization-mode=1;profile-level-id=42e01f"},
		{Name: "VP9", ClockRate: 90000},
		{Name: "VP9", ClockRate: 90000, FMTP: "profile-id=2"},
		{Name: "AV1", ClockRate: 90000},
		{Name: "H265", ClockRate: 90000},
	} {
		c, ok := Match(l, published)
		if ok && !slices.ContainsFunc(list, func(o Codec) bool { return o.PayloadType == c.PayloadType }) {
			list = append(list, c)
		}
	}
	return list
}

// UsesDependency reports whether the codec's layers are read from the dependency descriptor.
func (c Codec) UsesDependency() bool { return named("AV1")(c) }
