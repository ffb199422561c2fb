package run

// Holder lets a type of the library share its Group with Fjord's other packages, without a name that
// releases would have to keep. The type embeds a Holder under an unexported alias.
type Holder struct{ group *Group }

// Hold returns a Holder of g.
func Hold(g *Group) Holder { return Holder{g} }

func (h Holder) heldGroup() *Group { return h.group }

// GroupOf returns the Group of the Holder that a value embeds.
func GroupOf(v interface{ heldGroup() *Group }) *Group { return v.heldGroup() }
