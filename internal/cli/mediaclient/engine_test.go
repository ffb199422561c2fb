package mediaclient

import (
	"io"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/interceptor"
	"github.com/pion/rtcp"
	"github.com/pion/sdp/v3"
	"github.com/pion/webrtc/v4"
)

func TestFeedbackOnAClosedConnectionPrintsNothing(t *testing.T) {
	output, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	if err != nil {
		t.Fatal(err)
	}
	stderr := os.Stderr
	os.Stderr = output
	defer func() { os.Stderr, _ = stderr, output.Close() }()
	synctest.Test(t, sendFeedbackInVain)
	printed, err := os.ReadFile(output.Name())
	if err != nil || len(printed) > 0 {
		t.Errorf("printed %q (%v)", printed, err)
	}
}

func sendFeedbackInVain(t *testing.T) {
	registry, err := newInterceptors(&webrtc.MediaEngine{}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	chain, err := registry.Build("")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = chain.Close() }()
	var tried atomic.Bool
	chain.BindRTCPWriter(interceptor.RTCPWriterFunc(func([]rtcp.Packet, interceptor.Attributes) (int, error) {
		tried.Store(true)
		return 0, io.ErrClosedPipe
	}))
	stream := &interceptor.StreamInfo{SSRC: 1, ClockRate: 48000, RTPHeaderExtensions: []interceptor.RTPHeaderExtension{{URI: sdp.TransportCCURI, ID: 1}}}
	reader := chain.BindRemoteStream(stream, interceptor.RTPReaderFunc(func(b []byte, a interceptor.Attributes) (int, interceptor.Attributes, error) {
		const withTransportNumber = "\x90\x6f\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01\xbe\xde\x00\x01\x11\x00\x01\x00"
		return copy(b, withTransportNumber), a, nil
	}))
	if _, _, err := reader.Read(make([]byte, 1500), nil); err != nil {
		t.Fatal(err)
	}
	time.Sleep(500 * time.Millisecond) // before the first receiver report
	if !tried.Load() {
		t.Error("no feedback was written")
	}
}
