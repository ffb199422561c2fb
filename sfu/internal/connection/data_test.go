package connection

import (
	"math"
	"testing"

	"github.com/fjord-media/fjord/sfu/internal/datachannel"
)

func TestDataRemote(t *testing.T) {
	const line = "v=0\r\nm=application 9 UDP/DTLS/SCTP webrtc-datachannel\r\n"
	for sdp, want := range map[string]datachannel.Remote{
		line: {Port: 5000, MaxMessageSize: 65536},
		line + "a=sctp-port:5001\r\na=max-message-size:1200\r\n": {Port: 5001, MaxMessageSize: 1200},
		line + "a=max-message-size:0\r\n":                        {Port: 5000},
		line + "a=max-message-size:99999999999\r\n":              {Port: 5000, MaxMessageSize: math.MaxInt32},
		line + "a=sctp-port:70000\r\na=max-message-size:-1\r\n":  {Port: 5000, MaxMessageSize: 65536},
		line + "m=audio 9\r\na=max-message-size:5\r\n":           {Port: 5000, MaxMessageSize: 65536},
	} {
		if got, found := dataRemote(sdp); !found || got != want {
			t.Errorf("%q: %+v", sdp, got)
		}
	}
	if _, found := dataRemote("v=0\r\nm=audio 9\r\n"); found {
		t.Error("a description without data channels has some")
	}
}
