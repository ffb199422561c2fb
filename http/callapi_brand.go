package httpapi

import (
	"net/http"
	"strconv"

	"github.com/gin-gonic/gin"

	"github.com/fjord-media/fjord/internal/base/brand"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/services/projects"
)

const logoPrefix = callPrefix + "logo/"

// brands gives the call page the brand of its room's project, and the server's where that has none.
type brands struct {
	server   brand.Brand
	projects *projects.Registry
}

type (
	appearanceJSON struct {
		Title  string     `json:"title,omitzero"`
		Accent accentJSON `json:"accent,omitzero"`
		Logo   string     `json:"logo,omitzero"`
	}
	accentJSON struct {
		Light brand.Color `json:"light"`
		Dark  brand.Color `json:"dark"`
	}
)

func (b brands) appearance(roomID string) appearanceJSON {
	owner := project.Of(roomID)
	own := b.projects.Brand(owner)
	if own.Logo.IsZero() {
		owner = ""
	}

	shown := own.Or(b.server)
	j := appearanceJSON{Title: shown.Title, Logo: logoPath(owner, shown.Logo)}
	if shown.Accent != "" {
		j.Accent = accentJSON{shown.Accent.OnLight(), shown.Accent.OnDark()}
	}
	return j
}

// logoPath names a logo as a project names a room. It is "" without a logo.
func logoPath(owner project.ID, logo brand.Logo) string {
	if logo.IsZero() {
		return ""
	}
	return logoPrefix + owner.Prefix() + logo.Name
}

// serveLogo is GET /call/logo/:name. It needs no invitation, because the name has the hash of the content.
func (b brands) serveLogo(c *gin.Context) {
	name, logo := c.Param("name"), b.server.Logo
	if owner := project.Of(name); owner != "" {
		logo = b.projects.Brand(owner).Logo
	}
	if logo.IsZero() || logo.Name != project.Local(name) {
		notFound(c)
		return
	}

	c.Header("Cache-Control", "public, max-age=31536000, immutable")
	c.Header("Content-Length", strconv.Itoa(len(logo.Data)))
	c.Header("Content-Security-Policy", "default-src 'none'")
	c.Header("X-Content-Type-Options", "nosniff")
	c.Data(http.StatusOK, logo.Type(), logo.Data)
}
