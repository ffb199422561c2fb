package config

import (
	"net/url"
	"strings"
)

func readRTMPURL(r *reader, v value) {
	u, err := url.Parse(v.text)
	if err != nil || u.Scheme != "rtmp" && u.Scheme != "rtmps" || u.Hostname() == "" || u.User != nil || u.RawQuery != "" || strings.Trim(u.Path, "/") == "" {
		r.problem(v.name, "Expected an RTMP URL with a host and a path.", "set %s to a URL such as rtmp://media.example.com/live", v.name)
		return
	}
	r.c.RTMPURL = strings.TrimRight(v.text, "/")
}

func finishRTMP(r *reader) {
	if r.c.RTMPPort != 0 && !r.c.WebRTC.Used {
		r.problem("FJ_RTMP_PORT", "An RTMP encoder is a peer, but FJ_WEBRTC_USED is false.", "unset FJ_RTMP_PORT, or set FJ_WEBRTC_USED to true")
	}
}
