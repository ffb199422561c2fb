package agent

import (
	"context"
	"errors"
	"testing"

	pb "github.com/fjord-media/fjord/proto"
	"github.com/fjord-media/fjord/sfu"
)

func TestNodeBudget(t *testing.T) {
	var others budget
	others.add(nodeBudget - 2*assured)
	defer others.add(2*assured - nodeBudget)
	add := func() *player {
		q, err := newQueue(&pb.AgentRequest_CodecParameters{Encoding: pb.AgentRequest_ENCODING_PCM16, SampleRate: 16000, Channels: 1})
		if err != nil {
			t.Fatal(err)
		}
		p := newPlayer(sfu.TrackInfo{}, q, &budget{}, &audience{}, func(*pb.AgentResponse_Playback) {})
		t.Cleanup(p.stop)
		return p
	}
	large, small, chunk := add(), add(), make([]byte, assured)
	if err := errors.Join(large.enqueue(chunk), large.enqueue(chunk), small.enqueue(chunk)); err != nil {
		t.Fatal(err)
	}
	var refused *RequestError
	if err := large.enqueue(chunk[:2]); !errors.As(err, &refused) || refused.Code != closePolicy {
		t.Errorf("above the budget: %v", err)
	}
	evicted, cancel := context.WithCancel(t.Context())
	cancel()
	if err := errors.Join(large.play(evicted), large.enqueue(chunk), small.enqueue(chunk)); err != nil {
		t.Errorf("an agent that has ended still counts: %v", err)
	}
}
