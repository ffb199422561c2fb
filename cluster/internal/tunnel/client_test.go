package tunnel

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/fjord-media/fjord/internal/room"
)

type describedSocket struct {
	recorder
	client room.Client
}

func (s *describedSocket) Client() room.Client { return s.client }

func TestClientCrossesTheTunnel(t *testing.T) {
	for _, c := range []struct {
		client room.Client
		fields string
	}{
		{room.Client{ID: "c"}, `"ClientID":"c"`}, // as release 915440e2 sends it
		{room.Client{Dialect: "test", ID: "c", Agent: true}, `"ClientID":"c","Dialect":"test","Agent":true`},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newPair(t)
			var sent string
			p.nodes["a"].options.Ask = func(ctx context.Context, to string, request []byte) ([]byte, error) {
				sent = string(request)
				return p.nodes[to].Handle(ctx, request)
			}
			_, err := p.nodes["a"].Join(t.Context(), "b", "r", "peer", &describedSocket{client: c.client})
			if err != nil {
				t.Fatal(err)
			}
			if want := `"Open":{"From":"a","Room":"r","Peer":"peer",` + c.fields + `}`; !strings.Contains(sent, want) {
				t.Errorf("sent %s, want %s in it", sent, want)
			}
			if got := room.ClientOf(p.sink); got != c.client {
				t.Errorf("the room sees %+v, want %+v", got, c.client)
			}
		})
	}
}
