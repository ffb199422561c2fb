package project

// Index has the values of the rooms that have a project. Its zero value is empty.
type Index[Room ~string, V any] struct{ of map[ID]map[Room]V }

// Put does nothing for a room without a project.
func (x *Index[Room, V]) Put(room Room, value V) {
	p := Of(room)
	if p == "" {
		return
	}

	if x.of == nil {
		x.of = map[ID]map[Room]V{}
	}
	if x.of[p] == nil {
		x.of[p] = map[Room]V{}
	}
	x.of[p][room] = value
}

// Delete undoes Put.
func (x *Index[Room, V]) Delete(room Room) {
	p := Of(room)
	delete(x.of[p], room)
	if len(x.of[p]) == 0 {
		delete(x.of, p)
	}
}

// Of are the values of one project. The caller must not change the map.
func (x *Index[Room, V]) Of(p ID) map[Room]V { return x.of[p] }
