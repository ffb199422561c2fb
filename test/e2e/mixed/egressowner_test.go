package mixed

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/s3model"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

func TestStartFailsIfTheRoomMovesDuringTheTestOfItsBucket(t *testing.T) {
	withServices(t, 2, "spanning", nil, func(t *testing.T, l *serviceLab) {
		store := s3model.New(s3model.Kind{})
		request := fmt.Sprintf(`{"roomName":"talk","audioOnly":true,"file":{"filepath":"talk",%s}}`, s3Field(serveStore(t, l.Clients, store)))
		owner, other := l.createTalk(`"maxPeers":9`)
		l.JoinResuming(other, "talk", spanlab.Audio("voice"))

		mend := store.Fail(s3model.Hangs)
		time.AfterFunc(500*time.Millisecond, func() { owner.Status(http.MethodPost, "/drain", `{"move":true,"stay":true}`) })
		l.twirp(other, startEgress, request, http.StatusServiceUnavailable)
		mend()

		testkit.Within(t, spanlab.Limit, "the room has another owner", func() bool { return other.Status(http.MethodGet, "/room/talk", "") == http.StatusOK })
		l.twirp(other, startEgress, request, http.StatusOK)
		l.expectStatuses(other, "ACTIVE")
		l.expectWebhooks("egress_started STARTING", "egress_updated ACTIVE") // none for the refused start
	})
}
