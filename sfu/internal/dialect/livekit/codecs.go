package livekit

import (
	"slices"
	"strconv"
	"strings"

	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
	"github.com/fjord-media/fjord/sfu/internal/connection"
)

// excludedFor has the codecs that livekit-server keeps from a client, because they fail on it. As there,
// the rules for Safari do not cover "Mobile Safari".
func excludedFor(client *lkpb.ClientInfo) (e connection.Excluded) {
	browser, os := strings.ToLower(client.GetBrowser()), strings.ToLower(client.GetOs())
	switch {
	case (browser == "firefox" || browser == "firefox mobile") && (os == "linux" || os == "android"),
		os == "android" && strings.EqualFold(client.GetDeviceModel(), "xiaomi 2201117ti"):
		e.Sending = "H264"
	case browser == "safari":
		e.Sending, e.Receiving = "AV1", "AV1"
		if version := versionOf(client.GetBrowserVersion()); slices.Compare(version[:], []int{18, 3, 0}) > 0 {
			e.Sending = "AV1 VP9"
		}
	}
	return e
}

func versionOf(text string) (version [3]int) {
	for i, part := range strings.SplitN(text, ".", len(version)) {
		version[i], _ = strconv.Atoi(part) // 0 stands for the oldest
	}
	return version
}

// videoCodecs are those that the client may publish. An SDK falls back to the first, so there is always one.
func (c *call) videoCodecs() []string {
	if only := c.session.Connection().VideoCodec(); only != "" {
		return []string{strings.ToUpper(only)}
	}
	return slices.DeleteFunc([]string{"VP8", "H264", "VP9", "AV1", "H265"}, func(name string) bool {
		return strings.Contains(c.features.Excluded.Sending, name)
	})
}

func (c *call) publishCodecs() (codecs []*lkpb.Codec) {
	for _, name := range c.videoCodecs() {
		codecs = append(codecs, &lkpb.Codec{Mime: "video/" + name})
	}
	return append(codecs, &lkpb.Codec{Mime: "audio/opus"}, &lkpb.Codec{Mime: "audio/red"})
}

// codecName takes both "vp8" and "video/VP8".
func codecName(c *lkpb.SimulcastCodec) string {
	return strings.TrimPrefix(strings.ToUpper(c.Codec), "VIDEO/")
}

// layersOf prefers a codec's own layers.
func layersOf(c *lkpb.SimulcastCodec, others ...[]*lkpb.VideoLayer) []*lkpb.VideoLayer {
	layers := c.Layers
	for _, other := range others {
		if len(layers) == 0 {
			layers = other
		}
	}
	return layers
}

// nameCodecs takes the codecs of a video's add_track. The client learns from the response if its main
// codec is replaced, because it is not enabled.
func (t *publication) nameCodecs(r *lkpb.AddTrackRequest, enabled []string) {
	if len(r.SimulcastCodecs) == 0 || r.Type != lkpb.TrackType_VIDEO {
		return
	}
	first := r.SimulcastCodecs[0]
	if t.Codec, t.Info.Layers = codecName(first), layersOf(first, r.Layers); t.Codec == "" {
		return
	}
	if !slices.Contains(enabled, t.Codec) {
		t.Codec = enabled[0]
	}
	t.Info.MimeType = "video/" + t.Codec
	t.Info.Codecs = []*lkpb.SimulcastCodecInfo{{MimeType: t.Info.MimeType, Cid: first.Cid}}
	for _, c := range r.SimulcastCodecs[1:] {
		if name := codecName(c); name != t.Codec && slices.Contains(enabled, name) {
			t.Backup = &backup{Codec: name, Layers: c.Layers}
			t.Info.Codecs = append(t.Info.Codecs, &lkpb.SimulcastCodecInfo{MimeType: "video/" + name, Cid: c.Cid})
			return
		}
	}
}
