package room

import (
	"slices"

	"github.com/fjord-media/fjord/sfu"
)

func (r *roomActor) applySubscribe(a Subscribe) error {
	i := r.state.find(a.Peer)
	if i < 0 {
		return ErrPeerNotFound
	}
	m := r.state.members[i]
	changes, err := a.Changes(r.entry.snap.Load().room(), len(m.subscribed))
	if err != nil {
		return err
	}
	for _, c := range changes {
		if m.subscribed = slices.DeleteFunc(m.subscribed, func(old string) bool { return old == c.Key }); c.Set {
			m.subscribed = append(m.subscribed, c.Key)
		}
	}
	m.subscribed = m.subscribed[max(0, len(m.subscribed)-MaxSubscriptions):]
	s := SubscriptionsOf(m.subscribed)
	r.state.edit(i).Subscriptions = s
	r.publish()
	m.changeRules(func(rules *sfu.Rules) { rules.Subscriptions = s })
	r.unsaved.peer(m)
	return nil
}
