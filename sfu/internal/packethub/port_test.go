package packethub

import (
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/rules/budget"
	"github.com/fjord-media/fjord/sfu/internal/connection"
)

func TestOnlyLossyPacketsBeyondTheBudgetAreDroppedUnparsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, hub := slog.New(slog.DiscardHandler), New()
		defer hub.Close()
		client := budget.NewLedger(log).Client("room", "ana")
		var received []string
		data := hub.NewPort(nil, client, log).Limit(&connection.Data{
			Receive:       func(_ string, message []byte) { received = append(received, string(message)) },
			IsLossyPacket: func(label string, _ []byte) bool { return label == "lossy" },
		})
		overdraw := func(debt time.Duration) {
			for client.Delay(budget.Deliveries) <= debt {
				client.Charge(budget.Deliveries, 100)
			}
		}
		overdraw(lossyDebt / 2)
		data.Receive("lossy", []byte("within the allowed debt"))
		overdraw(lossyDebt)
		data.Receive("lossy", []byte("beyond it"))
		data.Receive("reliable", []byte("reliable"))
		time.Sleep(lossyDebt / 2)
		data.Receive("lossy", []byte("later"))
		if want := []string{"within the allowed debt", "reliable", "later"}; !slices.Equal(received, want) || hub.Dropped() != 1 {
			t.Errorf("received %q, and counted %d drops", received, hub.Dropped())
		}
	})
}
