package placement

import "time"

// localRooms tracks the creations on this node. The node's usage counts a room only partway through
// its creation, so it is too low during a burst. Each rooms argument is the current Usage.Rooms.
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
