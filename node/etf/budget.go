package etf

import (
	"fmt"
	"math"
	"reflect"
)

// A count on the wire says nothing about the size of a Go type, and nil fits an element of any size. So
// ToGo charges its slices, maps and pointers to a budget: baseBudget, and budgetPerByte for each byte of the term.
const (
	baseBudget    = 64 << 20
	budgetPerByte = 16

	maxAdvance = 1 << 20 // bytes for a container before one of its elements has been read
)

type budget struct {
	source       Term
	spent, limit int64 // limit is 0 until baseBudget is used up, because it takes a pass over a decoded term
}

// charge pays for n values of a size.
func (b *budget) charge(n int, size uintptr, of *goType) error {
	b.spent += int64(n) * int64(size)
	if b.spent <= baseBudget {
		return nil
	}

	if b.limit == 0 {
		b.limit = budgetOf(b.source)
	}
	if b.spent > b.limit {
		return &ValueError{Err: fmt.Errorf("%w: as %s it takes more than %d MiB", ErrTooLarge, of.typ, b.limit>>20)}
	}
	return nil
}

func budgetOf(t Term) int64 {
	size := Size(t)
	if size == 0 { // it holds Go values, so this program has made it
		return math.MaxInt64
	}
	return baseBudget + budgetPerByte*int64(size)
}

// advance is how many of n values of a size may be allocated before any has been read.
func advance(n int, size uintptr) int {
	if int64(n)*int64(size) <= maxAdvance {
		return n
	}
	return max(1, maxAdvance/int(size))
}

// beginSlice makes v a new slice for the first of its n elements.
func (b *budget) beginSlice(v reflect.Value, g *goType, n int) error {
	size := g.elem().size
	first := advance(n, size)
	if err := b.charge(first, size, g); err != nil {
		return err
	}

	v.SetZero()
	v.Grow(first) // one allocation less than MakeSlice
	v.SetLen(first)
	v.SetCap(first)
	return nil
}

// growSlice extends v towards n elements, once those that it has are read. The first time it charges
// for all of them, so that a list that cannot be paid for fails before it has used the budget.
func (b *budget) growSlice(v reflect.Value, g *goType, n int) error {
	const factor = 4

	size := g.elem().size
	if v.Len() == advance(n, size) {
		if err := b.charge(n-v.Len(), size, g); err != nil {
			return err
		}
	}

	length := min(n, factor*v.Len())
	grown := reflect.MakeSlice(g.typ, length, length)
	reflect.Copy(grown, v)
	v.Set(grown)
	return nil
}

// makeMap makes a map for the first of its n entries. Call chargeEntries once that many have been read.
func (b *budget) makeMap(g *goType, n int) (m reflect.Value, first int, err error) {
	const group = 8 // the runtime allocates that many slots at once

	first = advance(n, g.key().size+g.elem().size)
	if err := b.chargeEntries(g, (first+group-1)/group*group); err != nil {
		return m, 0, err
	}
	return reflect.MakeMapWithSize(g.typ, first), first, nil
}

func (b *budget) chargeEntries(g *goType, n int) error {
	return b.charge(n, g.key().size+g.elem().size, g)
}

// point makes a nil pointer point to a zero value.
func (b *budget) point(v reflect.Value, g *goType) error {
	if err := b.charge(1, g.elem().size, g); err != nil {
		return err
	}

	v.Set(reflect.New(g.typ.Elem()))
	return nil
}
