package mixed

import (
	"fmt"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"
)

// A client that gets no reason joins again, and so ends the call.
func TestClientLearnsThatAPhoneHasReplacedIt(t *testing.T) {
	withPhones(t, 3, "spanning", nil, func(l *phoneLab) {
		for node := range 3 {
			room := fmt.Sprint("room", node)
			l.addRoom(room, 1, "")
			grants := fmt.Sprintf(`{"iss":"key","sub":"ana","exp":4e9,"video":{"roomJoin":true,"room":%q}}`, room)
			client := dialRTC(l.t, l.node(0), testkit.SignJWT(sampleSecret, `{"alg":"HS256"}`, grants))
			client.await("join")

			p := l.dialOut(node, "ana", room)
			client.leaves(lkpb.DisconnectReason_DUPLICATE_IDENTITY)
			l.about(node, p, "GetParticipant", "", 200, `"kind":"SIP"`)
		}
	})
}
