package room

import "testing"

// releasedSink has the optional interfaces that programs implemented before ClientSink existed.
type releasedSink struct{ fakeSocket }

func (*releasedSink) ClientID() string  { return "released" }
func (*releasedSink) IsAgent() bool     { return true }
func (*releasedSink) Takes(string) bool { return true }
func (*releasedSink) Lost()             {}

// describedSink also has the released interfaces, so that tests show which of the two applies.
type describedSink struct {
	releasedSink
	client Client
}

func (s *describedSink) Client() Client { return s.client }

func TestClientOf(t *testing.T) {
	released := &releasedSink{}
	stated := Client{Dialect: "test", ID: "stated"}
	for name, c := range map[string]struct {
		sink PeerSink
		want Client
	}{
		"no optional interface":       {&fakeSocket{}, Client{}},
		"released interfaces":         {released, Client{ID: "released", Agent: true, OneOffer: released}},
		"ClientSink takes precedence": {&describedSink{client: stated}, stated},
	} {
		if got := ClientOf(c.sink); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
		if ClientID(c.sink) != c.want.ID || IsAgent(c.sink) != c.want.Agent {
			t.Errorf("%s: ClientID is %q and IsAgent is %v, want %+v", name, ClientID(c.sink), IsAgent(c.sink), c.want)
		}
	}
}

func TestClientReachesTheMedia(t *testing.T) {
	p := startPeople(t, Config{})
	peer := p.add()
	client := Client{Dialect: "test", OneOffer: &releasedSink{}}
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
