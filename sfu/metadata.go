package sfu

import (
	"encoding/json"
	"fmt"
	"time"

	"golang.org/x/time/rate"

	"github.com/fjord-media/fjord/sfu/signal"
)

// What a peer writes into its metadata goes to everybody in the room. It may change this
// many bytes at once, and so many a second after that: a first connect with many
// tracks fits, and no stream of changes fills the sockets of others.
const (
	metadataBurst = 2 << 20
	metadataRate  = 128 << 10
)

// maxTracksMetadata is how many bytes the metadata of all tracks of a peer have
// together. Who joins is told of them four times.
const maxTracksMetadata = 1 << 20

// newByteLimiter returns the token bucket for one peer's metadata and messages.
func newByteLimiter() *rate.Limiter { return rate.NewLimiter(metadataRate, metadataBurst) }

// metadataOf are metadata from signal.DecodeRaw as the engine keeps them; the error says
// why they are not taken.
func (p *Peer) metadataOf(given any) (any, error) {
	if err, refused := given.(error); refused {
		return nil, err
	}
	raw, _ := given.(json.RawMessage) // else there are none
	if !p.limiter.AllowN(time.Now(), len(raw)) {
		return nil, &signal.MetadataError{Reason: fmt.Sprintf("change too fast: at most %d bytes a second are allowed", metadataRate)}
	}
	if p.room.engine.rawMetadata {
		return given, nil
	}
	return signal.Value(given), nil
}

// newMetadata is metadataOf for a change, or for a new track (its id; empty: the peer).
// It tells the client of what is not taken.
func (s *session) newMetadata(track string, given any) (any, bool) {
	raw, _ := given.(json.RawMessage)
	m, err := any(nil), error(nil)
	if track != "" && s.weigh(track)+len(raw) > maxTracksMetadata {
		err = &signal.MetadataError{Reason: fmt.Sprintf("of all tracks are too large: at most %d bytes are allowed", maxTracksMetadata)}
	} else if m, err = s.peer.metadataOf(given); err == nil && track != "" {
		s.weights[track] = len(raw)
	}
	if err != nil {
		s.peer.complain(err)
		s.tell(signal.MetadataRefused{TrackID: track, Message: err.Error()})
	}
	return m, err == nil
}

// weigh sums up the metadata of all other tracks, in bytes.
func (s *session) weigh(except string) (sum int) {
	for track, weight := range s.weights {
		if track != except {
			sum += weight
		}
	}
	return sum
}

// refuse answers a connect whose metadata are not taken. Nobody else hears of it. The published SDKs
// read errors after connected only: they emit joinError with the text and disconnect.
func (p *Peer) refuse(err error, extended bool) {
	p.complain(err)
	if !extended {
		p.tell(signal.Connected{ID: p.id, Others: []signal.Endpoint{}})
	}
	p.tell(signal.Error{Message: err.Error()})
}

func (p *Peer) complain(err error) {
	if ending, ok := p.complaints.Take(); ok {
		p.log.Warn("Refused metadata of a peer: " + err.Error() + ending)
	}
}
