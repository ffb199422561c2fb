package sfu

import (
	"encoding/json"
	"fmt"
	"time"

	"golang.org/x/time/rate"
)

// A peer's messages, and the metadata of its joins and new tracks, go to the whole room. They may have
// this many bytes at once, and so many a second after that. Later changes have budget.Updates instead.
const (
	metadataBurst = 2 << 20
	metadataRate  = 128 << 10
)

// newByteLimiter returns the token bucket for one peer's metadata and messages.
func newByteLimiter() *rate.Limiter { return rate.NewLimiter(metadataRate, metadataBurst) }

// metadataOf are the metadata of a dialect.Join as the engine keeps them; the error says
// why they are not taken.
func (p *Peer) metadataOf(given any) (any, error) {
	if raw, _ := given.(json.RawMessage); !p.limiter.AllowN(time.Now(), len(raw)) {
		return nil, fmt.Errorf("metadata change too fast: at most %d bytes a second are allowed", metadataRate)
	}
	return p.changedMetadata(given)
}

// changedMetadata is metadataOf for a change, which is never too fast.
func (p *Peer) changedMetadata(given any) (any, error) {
	if err, refused := given.(error); refused {
		return nil, err
	}
	raw, _ := given.(json.RawMessage) // else there are none
	return p.room.engine.media.Metadata(raw), nil
}

func (p *Peer) complain(err error) {
	if ending, ok := p.complaints.Take(); ok {
		p.log.Warn("Refused metadata of a peer: " + err.Error() + ending)
	}
}
