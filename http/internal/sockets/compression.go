package sockets

import (
	"bytes"
	"compress/flate"
	"net/http"
	"runtime"
	"strings"
	"sync"

	"github.com/coder/websocket"
)

// Peer sockets use permessage-deflate (RFC 7692) without context takeover, so an idle socket holds no
// compression state. The library inflates, and applies the read limit to the inflated size.
const (
	// minCompressed is the size of the smallest frame that is compressed. Smaller events go to
	// everybody in a room, and would gain little.
	minCompressed = 1 << 10
)

// peerCompression is the mode for a peer's request. Apple's websocket stack, which all browsers on iOS
// use, offers the extension, but several versions close the socket when context takeover is off, or
// when compressed and plain messages alternate.
func peerCompression(r *http.Request) websocket.CompressionMode {
	agent := r.UserAgent()
	if strings.Contains(agent, "CFNetwork") || strings.Contains(agent, "AppleWebKit") && !strings.Contains(agent, "Chrome/") {
		return websocket.CompressionDisabled
	}
	return websocket.CompressionNoContextTakeover
}

// negotiatedCompression reads the response of the handshake.
func negotiatedCompression(response http.Header) bool {
	return response.Get("Sec-Websocket-Extensions") != ""
}

// A compressor takes about 1 MB, so all sockets share one per core.
var (
	compressing = make(chan struct{}, runtime.GOMAXPROCS(0))
	compressors = sync.Pool{New: func() any {
		w, _ := flate.NewWriter(nil, flate.BestSpeed) // the level is valid
		return w
	}}
)

// compress returns a frame of the outbox as it is to be written.
func compress(f []byte) []byte {
	if len(f) < minCompressed { // also all control frames
		return f
	}
	const compressedBit, flushMarker = 0x40, 4 // RFC 7692 §7.2.1
	payload := payloadOf(f)
	deflated := deflate(payload)
	if deflated = deflated[:len(deflated)-flushMarker]; len(deflated) >= len(payload) {
		return f
	}
	f = frame(deflated)
	f[0] |= compressedBit
	return f
}

func deflate(payload []byte) []byte {
	compressing <- struct{}{}
	defer func() { <-compressing }()
	w := compressors.Get().(*flate.Writer)
	defer compressors.Put(w)
	var b bytes.Buffer
	w.Reset(&b)
	_, _ = w.Write(payload) // a buffer does not fail
	_ = w.Flush()
	return b.Bytes()
}
