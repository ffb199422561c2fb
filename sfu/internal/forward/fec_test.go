package forward

import (
	"encoding/json"
	"testing"

	"github.com/pion/rtcp"
)

// listen adds a subscriber that has reported a loss, in 1/256.
func listen(t *testing.T, track *Track, redType, loss uint8, now int64) {
	d := testDownTrack(t, track)
	d.codec.RED = redType
	d.down.add(d)
	track.Subscribe(d)
	d.down.received([]rtcp.ReceptionReport{{SSRC: d.ssrc, FractionLost: loss}}, now)
}

func TestSubscriberLossTurnsFECOn(t *testing.T) {
	for name, c := range map[string]struct {
		kind            Kind
		red, loss, want uint8
		others          int
	}{
		"5 % without RED":    {kind: Audio, loss: 13, want: fecFraction, others: 10},
		"any loss is capped": {kind: Audio, loss: 255, want: fecFraction},
		"a single packet":    {kind: Audio, loss: 1},
		"with RED":           {kind: Audio, red: 63, loss: 13},
		"a large audience":   {kind: Audio, loss: 13, others: fecQuorum},
		"video":              {kind: Video, loss: 13},
	} {
		p := newPublisher(t, c.kind)
		p.send(&stream{ssrc: 1}, true)
		listen(t, p.track.Track(), c.red, c.loss, p.now)
		for range c.others {
			listen(t, p.track.Track(), 0, 0, p.now)
		}
		if b, _ := p.up.order[0].report(p.now); b.FractionLost != c.want || b.TotalLost != 0 {
			t.Errorf("%s: %+v", name, b)
		}
		if b, _ := p.up.order[0].report(p.now + fecHold); b.FractionLost != 0 {
			t.Errorf("%s, after the loss: %+v", name, b)
		}
	}
}

// overTheWire is a value as another node decodes it.
func overTheWire[T any](t *testing.T, sent *T) (received T) {
	t.Helper()
	if err := json.Unmarshal(RawJSON(sent), &received); err != nil || sent == nil {
		t.Fatalf("%v does not arrive: %v", sent, err)
	}
	return received
}

func TestFECForASubscriberOfAnotherNode(t *testing.T) {
	p := newPublisher(t, Audio)
	origin := p.track.Track()
	remote, export := &Import{track: newTrack("p", p.config, func(int) {})}, NewExport(1, origin, nil)
	remote.track.Subscribe(&collector{})
	export.Grant(Demand{Variants: remote.Demand(p.now, Request{}).Variants, From: [MaxVariants]uint64{1}})
	listen(t, remote.track, 0, 13, p.now)
	for i, now := range []int64{p.now, p.now + fecHold} {
		if export.Grant(overTheWire(t, remote.Demand(now, Request{}))); origin.wantsFEC(now) != (i == 0) {
			t.Errorf("step %d: FEC is %t", i, i != 0)
		}
	}
}
