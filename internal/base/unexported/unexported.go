// Package unexported lets a type of a public package carry a value for Fjord's other packages, without a
// name that releases would have to keep. The type embeds a Value under an unexported alias.
package unexported

// Value has no exported field or method that embedding would promote.
type Value[T any] struct{ v T }

// New wraps a value.
func New[T any](v T) Value[T] { return Value[T]{v} }

func (p Value[T]) private() T { return p.v }

func (p *Value[T]) setPrivate(v T) { p.v = v }

// Set stores v in the Value that a holder embeds.
func Set[T any](holder interface{ setPrivate(T) }, v T) { holder.setPrivate(v) }

// Of returns the value that a holder embeds, or else zero.
func Of[T any](holder any) (v T) {
	if h, ok := holder.(interface{ private() T }); ok {
		return h.private()
	}
	return v
}
