package egress

import (
	"context"
	"encoding/json"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fjord-media/fjord/internal/wire/livekit/lkpb"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

// Standing is a component.Standings.
func (t *Tracker) Standing(ctx context.Context, egress, id string, ask bool) component.Standing {
	var given tag
	if json.Unmarshal([]byte(egress), &given) != nil || given.Record.Egress == "" {
		return component.Standing{}
	}

	wanted, isPartial := sharedrecord.Selection{ID: given.Record.Egress}, false
	if ask {
		isPartial = len(t.records.Refresh(ctx, wanted)) > 0
	}

	r := t.known(given)
	key := r.keyOf(given.Output, id)
	o := r.Outputs[key]
	s := component.Standing{Term: o.Term, Stopped: r.Stopped != 0, Stage: o.Stage, Reporter: o.Reporter, Updated: o.Updated, Location: o.Location, Partial: isPartial}
	s.Completed = isCompleted(key)
	mayBeTaken := ask || r.stage(time.Now()) >= component.Ending // before that, a request for its names is refused
	if mayBeTaken && len(r.Keys) > 0 {
		s.Taken = func(ctx context.Context) []string { return t.takenKeys(ctx, r, ask) }
	}
	return s
}

// takenKeys are those of an egress that a later one has asked for.
func (t *Tracker) takenKeys(ctx context.Context, r record, ask bool) (keys []string) {
	var terms []string
	for _, key := range r.scopedKeys() {
		terms = append(terms, termUsed(key))
	}

	rivals := sharedrecord.WithTerms(terms...)
	if ask {
		t.records.Refresh(ctx, rivals)
	}

	started := r.startedAt()
	for _, other := range t.records.Local(rivals) {
		if other.startedAt() > started {
			keys = append(keys, other.Keys...)
		}
	}
	return keys
}

func (r record) startedAt() int64 {
	var info lkpb.EgressInfo
	_ = proto.Unmarshal(r.Info, &info) // this package has encoded it
	return info.StartedAt
}
