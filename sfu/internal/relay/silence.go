package relay

import "time"

const (
	// trunkSilence is how long a trunk may be silent before it counts as down.
	trunkSilence = 3 * time.Second
	// trunkOutage is how long its keys and remote tracks are kept.
	trunkOutage = 15 * time.Second
	// pingWait covers three pings of a node that receives nothing.
	pingWait = 1500 * time.Millisecond
)

// silenceWatch decides what becomes of a silent trunk. After a network outage a handshake would wait
// for TCP's backoff, so the trunk is kept. If the node responds over Erlang distribution while the
// trunk stays silent, then UDP is blocked or its end is gone, and only a new trunk can help.
type silenceWatch struct {
	asked       bool
	respondedAt int64
}

type silenceVerdict int

const (
	trunkWorks silenceVerdict = iota
	trunkSuspended
	// trunkUnanswered says that only the path from here is broken, so this node may be the one whose
	// peers must move. The trunk is suspended but never closed, because the cause may be congestion,
	// which ends when video is paused.
	trunkUnanswered
	trunkFailed
)

// ask reports whether to send relayMessage.Ping now.
func (w *silenceWatch) ask(silence time.Duration) bool {
	if silence < trunkSilence-pingWait {
		*w = silenceWatch{}
		return false
	}
	asked := w.asked
	w.asked = true
	return !asked
}

func (w *silenceWatch) judge(silence, unanswered time.Duration, now int64) silenceVerdict {
	switch {
	case silence <= trunkSilence && unanswered > trunkSilence:
		return trunkUnanswered
	case silence <= trunkSilence:
		return trunkWorks
	case silence > trunkOutage || w.respondedAt != 0 && now-w.respondedAt > int64(pingWait):
		return trunkFailed
	}
	return trunkSuspended
}
