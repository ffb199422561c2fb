package cli

import (
	"encoding/json"
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/cli/loadtest"
)

func TestLoadtestLargeMeeting(t *testing.T) {
	s := startServer(t, map[string]string{"FJ_WEBRTC_USED": "true", "FJ_WEBRTC_TURN_IP": "127.0.0.1", "FJ_WEBRTC_TURN_LISTEN_IP": "127.0.0.1"})
	at := net.JoinHostPort("127.0.0.1", strconv.Itoa(s.cfg.Port))
	l := toolLab{env: map[string]string{"FJ_SERVER_API_TOKEN": string(s.cfg.ServerAPIToken)}}
	// The status says whether the machine was overloaded, which it may be.
	_, stdout, stderr := l.fjord("loadtest", "--large-meeting", "--people=3,8", "--time=1", "--json", at)
	var steps []loadtest.MeetingStep
	if err := json.Unmarshal([]byte(stdout), &steps); err != nil || len(steps) != 2 || !strings.Contains(stderr, "bytes to each other") {
		t.Fatalf("%v\n%s\n%s", err, stdout, stderr)
	}
	if step := steps[1]; step.People != 8 || step.Join.FirstAudioMs <= 0 || step.Join.Sent == 0 || step.Join.Received == 0 {
		t.Errorf("%+v", step)
	}
	if status, _, stderr := l.fjord("loadtest", "--large-meeting", "--simulcast", at); status != exitUsage || !strings.Contains(stderr, "takes only") {
		t.Errorf("status %d, %s", status, stderr)
	}
}
