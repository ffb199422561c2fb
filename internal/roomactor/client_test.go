package roomactor

import (
	"testing"

	"github.com/fjord-media/fjord/internal/room"
)

type offeringClient struct{}

func (*offeringClient) Takes(string) bool { return true }
func (*offeringClient) Lost()             {}

type describedSink struct {
	fakeSocket
	client room.Client
}

func (s *describedSink) Client() room.Client { return s.client }

func TestClientReachesTheMedia(t *testing.T) {
	p := startPeople(t, room.Config{})
	peer := p.add()
	client := room.Client{Dialect: "test", OneOffer: &offeringClient{}}
	_, err := p.Join(timeout(t), p.room, peer, &describedSink{client: client})
	if err != nil {
		t.Fatal(err)
	}
	media := p.media.room(p.room)
	media.mu.Lock()
	defer media.mu.Unlock()
	if got := media.peers[peer].MediaPeerOptions; got.Dialect != client.Dialect || got.OneOffer != client.OneOffer {
		t.Errorf("got %+v, want the dialect and OneOffer of %+v", got, client)
	}
}
