package placement

import "time"

// localRooms tracks the creations on this node. Its usage includes a room from an unknown moment
// between the start and the end of the creation. In a burst many creations wait before that moment,
// and would make the node look emptier than it is. Each rooms argument is the number in the usage.
type localRooms struct {
	recent   recent // started creations
	running  int
	expected int // rooms, once the usage includes all running creations
}

func (l *localRooms) start(now time.Time, rooms int) {
	l.expected = rooms + l.uncounted(rooms) + 1
	l.running++
	l.recent.add(now)
}

func (l *localRooms) end() { l.running-- }

// uncounted is the number of running creations that the usage lacks. Deletions can make it too high,
// but only until those creations end.
func (l *localRooms) uncounted(rooms int) int { return min(max(l.expected-rooms, 0), l.running) }

// fresh is the number of rooms in the usage that were new at a moment, or began later.
func (l *localRooms) fresh(moment time.Time, rooms int) int {
	return max(l.recent.count(moment)-l.uncounted(rooms), 0)
}
