package httpapi_test

import (
	"net/http"
	"strings"
	"testing"

	httpapi "github.com/fjord-media/fjord/http"
	"github.com/fjord-media/fjord/http/token"
	"github.com/fjord-media/fjord/internal/room"
)

func TestOfferWithAKeyForTheOtherDirectionIsRefused(t *testing.T) {
	s := startSurface(t, nil)
	api := surfaceAPI(s, func(o *httpapi.Options) { o.Sockets = s.sockets })
	id := newRoom(t, s, room.Config{RoomID: "r"})

	for _, c := range []struct {
		path string
		may  room.Permissions
		want string
	}{
		{"/whip/r", room.Permissions{PublishAudio: new(false), PublishVideo: new(false)}, "This peer may not publish"},
		{"/whep/r", room.Permissions{Subscribe: new(false)}, "This peer may not subscribe"},
	} {
		peer, err := s.rooms.AddPeer(t.Context(), id, room.PeerConfig{Permissions: c.may})
		if err != nil {
			t.Fatal(err)
		}
		key := s.tokens.StreamKey(token.Claims{Room: string(id), Peer: peer.ID}, true)

		w := send(api, "Bearer "+key, c.path, "application/sdp", strings.NewReader("v=0"))
		if w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%s: %d %s", c.path, w.Code, w.Body)
		}
	}
}
