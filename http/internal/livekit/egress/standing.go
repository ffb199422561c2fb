package egress

import (
	"context"
	"encoding/json"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

// Standing is a component.Standings.
func (t *Tracker) Standing(ctx context.Context, egress string, ask bool) component.Standing {
	var given tag
	if json.Unmarshal([]byte(egress), &given) != nil || given.Record.Egress == "" {
		return component.Standing{}
	}

	wanted := sharedrecord.Selection{ID: given.Record.Egress}
	if ask {
		t.records.Refresh(ctx, wanted)
	}

	for _, r := range t.records.Local(wanted) {
		o := r.Outputs[given.Output]
		return component.Standing{Claim: o.Claim, Stopped: r.Stopped != 0, Stage: o.Stage, Reporter: o.Reporter, Updated: o.Updated, Location: o.Location}
	}
	return component.Standing{}
}
