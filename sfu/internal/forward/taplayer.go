package forward

// Prefer makes the tap read the simulcast layer "l", "m" or "h", or with "" the best one. While that
// layer does not arrive, it reads the next larger one, or else the best. The current layer continues
// until the new one has a keyframe. Any goroutine may call it.
func (p *Tap) Prefer(rid string) {
	enough := none
	if rid != "" {
		enough = rankOf(rid)
	}
	changed, wanted, current, now := p.setEnough(enough)
	if !changed {
		return
	}
	p.Track().demand()
	if wanted != none && wanted != current && now != 0 { // Forward asks too, but a screen may be silent
		p.Track().variants[wanted].RequestKeyFrame(now)
	}
}

// setEnough also returns the best variant, the current one, and the time of the newest packet.
func (p *Tap) setEnough(enough int) (changed bool, wanted, current int, now int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	changed = p.enough != enough
	p.enough = enough
	return changed, p.best(), p.variant, p.newest
}

// best is the variant to read, of those that arrive. p.mu is held.
func (p *Tap) best() int {
	if !p.Track().Simulcast() {
		return 0
	}
	list, since := p.Track().variants, p.Track().quietSince()
	largest, sufficient := none, none
	for i, v := range list {
		if !v.sent(since) {
			continue
		}
		if largest == none || v.Bitrate() > list[largest].Bitrate() {
			largest = i
		}
		if p.enough != none && rankOf(v.rid) >= p.enough && (sufficient == none || rankOf(v.rid) < rankOf(list[sufficient].rid)) {
			sufficient = i
		}
	}
	if sufficient != none {
		return sufficient
	}
	return largest
}

// wants includes the current variant, so that it crosses a trunk until the switch.
func (p *Tap) wants() uint32 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return variantBit(p.best()) | variantBit(p.variant)
}

// highestRank includes the current variant, so that dynacast does not stop it before the switch.
func (p *Tap) highestRank() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.enough == none:
		return topRank
	case p.variant == none:
		return p.enough
	}
	return max(p.enough, rankOf(p.Track().variants[p.variant].rid))
}
