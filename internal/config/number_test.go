package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestValuesAsTyped(t *testing.T) {
	for typed, want := range map[string]string{
		"FJ_RECORDING_RETENTION=30d":     "30d from FJ_RECORDING_RETENTION []",
		"FJ_RECORDING_RETENTION=36h":     "36h from FJ_RECORDING_RETENTION []",
		"FJ_RECORDING_RETENTION=0":       "0 from FJ_RECORDING_RETENTION []",
		"FJ_RECORDING_RETENTION=30":      "write 30d for days, or 30h for hours",
		"FJ_RECORDING_RETENTION=86400":   "has no unit",
		"FJ_RECORDING_RETENTION=6m":      "a time from 1h to 9999d",
		"FJ_RECORDING_RETENTION=1y":      "Expected a time in hours or days",
		"FJ_EVENT_RETENTION=7d":          "604800 from FJ_EVENT_RETENTION []",
		"FJ_EVENT_RETENTION=1d12h":       "129600 from FJ_EVENT_RETENTION []",
		"FJ_EVENT_RETENTION=48s":         "48 from FJ_EVENT_RETENTION []",
		"FJ_EVENT_RETENTION=86400":       "86400 from FJ_EVENT_RETENTION []",
		"FJ_EVENT_RETENTION=48":          "write 48h for hours, or 48s for seconds",
		"FJ_WEBHOOK_RETRY_TIME=24":       "24 would mean seconds",
		"FJ_EVENT_RETENTION=91d":         "a time from 30s to 90d",
		"FJ_EVENT_RETENTION=1d12":        "Expected a time",
		"FJ_EVENT_RETENTION=18446744134": "Expected a time", // 60 s after an overflow
		"FJ_EVENT_LOG_SIZE=512MiB":       "512 from FJ_EVENT_LOG_SIZE []",
		"FJ_EVENT_LOG_SIZE=512MB":        "a number of MiB from 1 to 2047",
		"FJ_REPORT_MEMORY=2GiB":          "Expected a size in MiB",
		"FJ_MIN_FREE_DISK=10 GiB":        "10240 from FJ_MIN_FREE_DISK []",
		"FJ_DIST_POLLING_INTERVAL=5":     "means 5 milliseconds",

		"FJ_WEBHOOK_URL=https://a.example/x,https://b.example/y":     "it is a list",
		"FJ_WEBHOOK_URL=https://a.example/x?to=1,https://b.example/": "(hidden) from FJ_WEBHOOK_URL []",
	} {
		name, text, _ := strings.Cut(typed, "=")
		c, notes, err := Load(testSystem(preset(env{name: text})), nil)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprintf("%s %v %v", shown(c, name), notes, c.Refusals())
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", typed, got, want)
		}
	}
}

func TestInvisibleCharactersAroundALiveKitKey(t *testing.T) {
	c := mustLoad(t, env{"FJ_LIVEKIT_KEYS": "key\u00a0:\u00a0secret\u200b"})
	if got := c.LiveKit.Keys; len(got) != 1 || got[0] != (LiveKitKey{"key", "secret"}) {
		t.Errorf("got %v", got)
	}
}
