package pubsub_test

import (
	"testing"

	"github.com/fjord-media/fjord/node/etf"
	"github.com/fjord-media/fjord/node/pubsub"
)

func TestBroadcastConvertsGoValues(t *testing.T) {
	type item struct{ Price int }
	a, b := two(t, pubsub.Options{})
	here, there := a.subscribe(t, "x"), b.subscribe(t, "x")
	check(t, a.Broadcast("x", item{1}))
	check(t, a.DirectBroadcast("a@localhost", "x", &item{2}))
	check(t, a.DirectBroadcast("b@localhost", "x", etf.T(etf.OK, []item{{3}})))
	want(t, a.Broadcast("x", struct{ F func() }{}), pubsub.ErrBadMessage)
	here.expect(t, "#{price => 1} from a@localhost", "#{price => 2} from a@localhost")
	there.expect(t, "#{price => 1} from a@localhost", "{ok,[#{price => 3}]} from a@localhost")
}
