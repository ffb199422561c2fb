package room

import (
	"fmt"
	"strconv"
)

const maxStreamURLs = 8

func sparseFlag(name string) option {
	return option{name: name, sparse: true, check: asBoolean, allowed: "true or false"}
}

func sparseRange(name string, least, most int) option {
	return option{name: name, sparse: true, check: between(least, most), allowed: fmt.Sprintf("a whole number from %d to %d", least, most)}
}

// encodingOptions are those of a composed video and its audio. The least size leaves each of 16 tiles some pixels.
func encodingOptions() []option {
	return []option{
		{name: "layout", sparse: true, check: oneOf("grid", "speaker", "single-speaker"), allowed: "'grid', 'speaker' or 'single-speaker'"},
		sparseRange("width", 240, 3840), sparseRange("height", 136, 3840), sparseRange("framerate", 1, 120),
		sparseRange("videoBitrate", 100, 50000), sparseRange("audioBitrate", 16, 320), sparseFlag("videoOnly"),
		{name: "audioMixing", sparse: true, check: oneOf("default", "dual-channel-agent"), allowed: "'default' or 'dual-channel-agent'"},
		{name: "keyFrameInterval", sparse: true, check: keyFrameInterval, allowed: "a number of seconds from 0.5 to 30"},
	}
}

// segmentOptions are those that a component hls has only as an egress.
func segmentOptions() []option {
	text := func(name string) option {
		return option{name: name, sparse: true, check: as[string], allowed: "a string"}
	}
	return append(encodingOptions(),
		text("playlist"), text("livePlaylist"), text("segmentPrefix"),
		sparseRange("segmentDuration", 1, 60), sparseFlag("timestampSuffix"), sparseFlag("audioOnly"),
		sparseFlag(TransportOption), text("mpegtsPlaylist"), text("mpegtsLivePlaylist"),
	)
}

// TransportOption asks an egress of segments for MPEG-TS.
const TransportOption = "mpegts"

// StoreTransportNames turns TransportOption into its stored form, on the node that begins the egress.
func StoreTransportNames(options map[string]any) {
	if options[TransportOption] == true {
		options["mpegtsPlaylist"], options["mpegtsLivePlaylist"] = options["playlist"], options["livePlaylist"]
	}
	delete(options, TransportOption)
}

// meetingOptions are those that need meetingFile.
func meetingOptions() []option {
	return append(encodingOptions(),
		sparseFlag("audioOnly"), sparseFlag("participantFiles"), sparseFlag("stopWhenEmpty"),
		option{name: "container", sparse: true, check: oneOf("mp4", "ogg"), allowed: "'mp4' or 'ogg'"},
		option{name: "audioCodec", sparse: true, check: oneOf("aac", "opus"), allowed: "'aac' or 'opus'"},
		option{name: "filePath", sparse: true, check: as[string], allowed: "a string"},
		option{name: "imagePrefix", sparse: true, check: as[string], allowed: "a string"},
		sparseRange("imageInterval", 1, 86400), sparseRange("imageWidth", 16, 3840), sparseRange("imageHeight", 16, 3840),
	)
}

// completeMeetingOptions refuses options that contradict each other. It sets compose, which a meeting file implies.
func completeMeetingOptions(o map[string]any) error {
	if o["meetingFile"] != true {
		for _, m := range meetingOptions() {
			if v, given := o[m.name]; given {
				return Invalid("options."+m.name, "absent without meetingFile", v)
			}
		}
		return nil
	}
	audioOnly := o["audioOnly"] == true
	switch o["compose"] = !audioOnly; {
	case audioOnly && o["videoOnly"] == true:
		return Invalid("options.videoOnly", "false with audioOnly", true)
	case audioOnly && o["imageInterval"] != nil:
		return Invalid("options.imageInterval", "absent with audioOnly", o["imageInterval"])
	case !audioOnly && o["container"] == "ogg":
		return Invalid("options.container", "mp4 without audioOnly", "ogg")
	case audioOnly && o["container"] != "mp4" && o["audioCodec"] == "aac":
		return Invalid("options.audioCodec", "opus in the container ogg", "aac")
	}
	return nil
}

func keyFrameInterval(v any) (any, bool) {
	n, ok := asNumber(v)
	seconds, _ := strconv.ParseFloat(fmt.Sprint(n), 64)
	return n, ok && seconds >= 0.5 && seconds <= 30
}

func streamURLs(v any) (any, bool) {
	list, _ := v.([]any)
	for _, url := range list {
		if _, ok := url.(string); !ok {
			return nil, false
		}
	}
	return list, len(list) > 0 && len(list) <= maxStreamURLs
}
