package webhook

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/events/eventlog"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

func TestWebhookThatAnotherNodeHasSentDoesNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const origin = "http://backend.test"
		w := New(t.Context(), Options{})
		defer w.Close(context.Background(), 0)

		var positions []eventlog.Position
		for range 3 {
			r, _ := w.recordOf(origin, room.HLSUploaded{ID: "r"})
			r = w.Log.Append(r)
			w.AdoptAfter(r, time.Hour) // so no request is made
			positions = append(positions, r.Position)
			time.Sleep(time.Minute)
		}

		w.Log.Settle(positions[0], nodes.Run{})
		if b := w.Backlogs(); len(b) != 1 || b[0].Waiting.Len() != 2 || b[0].Oldest != 2*time.Minute {
			t.Errorf("the backlogs are %+v", b)
		}
		if n := w.GiveUp(origin, "").Len(); n != 2 {
			t.Errorf("%d are given up", n)
		}
	})
}
