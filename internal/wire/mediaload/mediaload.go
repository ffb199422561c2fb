// Package mediaload is what the media plane reports to placement, metrics and diagnostics about its
// ability to keep up. An sfu.Monitor has a Source.
package mediaload

// Source reads a node's media plane. Any goroutine may use it.
type Source interface {
	// Counters is cheap.
	Counters() Counters
	// Census reads every subscription.
	Census() Census
}

// Counters describe the media port. The counts are packets since the node started.
type Counters struct {
	Port  uint16
	Rooms int

	// The sizes of the kernel's buffers are in bytes, and zero if the system does not report them.
	ReceiveBuffer, SendBuffer int

	KernelDropped int64 // before the node has read them
	Dropped       int64 // video that gave way to audio
	Unsent        int64 // not accepted by the kernel in time
	ReportedLost  int64 // by subscribers
	LateAudio     int64 // see Lateness
}

// Census lists what a node forwards.
type Census struct {
	Clients                  int
	AudioTracks, VideoTracks int // including those of other nodes
	Viewers                  map[ViewerID]Viewer
}

// ViewerID names a peer.
type ViewerID struct{ Room, Peer string }

// Viewer is a client with subscriptions. Its counts are sums over the current ones, so they fall when one ends.
type Viewer struct {
	Packets, Bytes, Lost int64
	Reports              bool // it sends receiver reports
	Offered              int  // bit/s of the top layers of its tracks
	Estimate             int  // bit/s that its path is believed to carry
}
