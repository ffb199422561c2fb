package srtp

import "github.com/fjord-media/fjord/sfu/internal/prefetch"

// AddState adds the memory that Open touches.
func (o *Opener) AddState(set *prefetch.Set) {
	set.Add(o, o.session, o.session.aead)
	for _, r := range &o.recent {
		set.Add(r.state)
	}
}

// AddState adds the memory that Seal touches. Any goroutine may call it.
func (t *Stream) AddState(set *prefetch.Set) { set.Add(t, t.session, t.session.aead) }

// AddState adds the memory that Open or Seal touches.
func (c *Control) AddState(set *prefetch.Set) {
	set.Add(c, c.session.aead)
	prefetch.AddSlice(set, c.senders, 1)
}
