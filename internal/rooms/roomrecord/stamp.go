package roomrecord

import (
	"cmp"
	"strconv"
	"strings"
	"time"
)

// Node is one run of a node: a node that is started again is another.
type Node string

// NodeOf names the run that has an Erlang creation.
func NodeOf(name string, creation uint32) Node {
	return Node(name + " " + strconv.FormatUint(uint64(creation), 10))
}

// Name is the Erlang node name.
func (n Node) Name() string {
	name, _, _ := strings.Cut(string(n), " ")
	return name
}

// Stamp is a reading of a hybrid logical clock: later than all that its node had heard of.
type Stamp struct {
	Time int64
	Node Node
}

// Compare orders stamps.
func (s Stamp) Compare(o Stamp) int {
	return cmp.Or(cmp.Compare(s.Time, o.Time), cmp.Compare(s.Node, o.Node))
}

// next is later than a stamp, and earlier than any that a clock has issued after it.
func (s Stamp) next() Stamp { return Stamp{s.Time, s.Node + "+"} }

// Register is a value of which the last write wins.
type Register[T any] struct {
	At    Stamp
	Value T
}

// Each merge takes over what is newer in its argument, and reports whether anything was.
func (r *Register[T]) merge(o Register[T]) bool {
	newer := o.At.Compare(r.At) > 0
	if newer {
		*r = o
	}
	return newer
}

// Clock is a hybrid logical clock. Its owner supplies the time of day.
type Clock struct {
	Node Node
	Time int64 // of the latest Stamp that the node has issued or received
}

// Stamp advances the clock.
func (c *Clock) Stamp(now time.Time) Stamp {
	c.Time = max(c.Time+1, now.UnixMicro())
	return Stamp{c.Time, c.Node}
}

// Witness makes all further stamps later than a time.
func (c *Clock) Witness(at int64) { c.Time = max(c.Time, at) }

func latest(a, b Stamp) Stamp {
	if b.Compare(a) > 0 {
		return b
	}
	return a
}

// Local is the node of a room that does not span nodes. The file of such a room may move to a node
// with another name, so the room does not store one.
const Local Node = "local 0"
