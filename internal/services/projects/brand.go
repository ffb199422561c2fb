package projects

import (
	"context"
	"fmt"

	"github.com/fjord-media/fjord/internal/base/brand"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/state/sharedrecord"
)

// maxLogoTotal bounds the logos of all projects, which each node keeps in memory and a new one copies.
const maxLogoTotal = 32 << 20

// ErrLogosFull refuses a logo beyond that.
var ErrLogosFull = fmt.Errorf("the logos of all projects may have %d MiB together; remove one, or scale it down", maxLogoTotal>>20)

// Brand reads this node's copy. It is zero for a project that does not exist.
func (r *Registry) Brand(id project.ID) brand.Brand {
	p, found := r.Get(id)
	if !found {
		return brand.Brand{}
	}

	logo, _ := r.logos.Get(string(id))
	return brand.Brand{Title: p.CallTitle, Accent: p.CallAccent, Logo: logo}
}

// SetLogo replaces the logo of a project, or with a zero one removes it. A logo is a row of its own, so that
// the projects stay quick to compare and to change. ErrLogosFull.
func (r *Registry) SetLogo(ctx context.Context, id project.ID, logo brand.Logo) error {
	r.logos.Refresh(ctx, sharedrecord.Selection{ID: string(id)})
	return r.logos.Change(ctx, string(id), func() (brand.Logo, error) {
		replaced, _ := r.logos.Get(string(id))
		total := len(logo.Data) - len(replaced.Data)
		grows := total > 0
		for _, other := range r.logos.Values() {
			total += len(other.Data)
		}

		if grows && total > maxLogoTotal {
			return logo, ErrLogosFull
		}
		return logo, nil
	})
}
