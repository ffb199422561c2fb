package span

import "time"

// lastUpdateLead is for nodes of release 0.5.0 and earlier. They take a peer's last update only from the
// relay, and lose it if the room's record reports the leave first.
const lastUpdateLead = 250 * time.Millisecond

// AwaitOlderNodes implements roomtype.AwaitOlderNodes.
func (s *Rooms) AwaitOlderNodes() {
	if locked(s.shared, s.members.needLead) {
		time.Sleep(lastUpdateLead)
	}
}

func (ms *members) needLead() bool {
	for _, m := range ms.byName {
		if !m.Leaves {
			return true
		}
	}
	return false
}
