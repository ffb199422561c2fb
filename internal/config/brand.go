package config

import (
	"errors"
	"fmt"
	"strings"

	"github.com/fjord-media/fjord/internal/base/brand"
)

func brandVariables() []Variable {
	return []Variable{
		{
			Name: "FJ_CALL_TITLE", Ancestor: noAncestor, Type: "string", Default: "unset",
			Doc:  fmt.Sprintf("Title of the [call page](../guides/embed.md#brand-the-page), at most %d characters.", brand.MaxTitle),
			read: readBrand("a title", brand.ReadTitle, func(b *brand.Brand) *string { return &b.Title }),
			show: func(c Config) string { return c.CallBrand.Title },
		},
		{
			Name: "FJ_CALL_ACCENT_COLOR", Ancestor: noAncestor, Type: "color", Default: "unset",
			Doc:  "Its accent color, such as `#0a7` or `00aa77`.",
			read: readBrand("a color", brand.ReadColor, func(b *brand.Brand) *brand.Color { return &b.Accent }),
			show: func(c Config) string { return string(c.CallBrand.Accent) },
		},
		{
			Name: "FJ_CALL_LOGO_PATH", Ancestor: noAncestor, Type: "path", Default: "unset", clusterWide: true,
			Doc: fmt.Sprintf("Its logo, read at the start: a PNG, JPEG or WebP of at most %d KiB and %d pixels a side.", brand.MaxLogoBytes>>10, brand.MaxLogoSide),
			read: func(r *reader, v value) {
				r.c.CallLogoPath = r.expandPath(v.text)
				readBrand("a logo", openLogo(r.c.CallLogoPath), func(b *brand.Brand) *brand.Logo { return &b.Logo })(r, v)
			},
			show:    func(c Config) string { return c.CallLogoPath },
			compare: func(c Config) string { return c.CallBrand.Logo.Name }, // any node may be asked for it
		},
	}
}

func openLogo(path string) func(string) (brand.Logo, error) {
	return func(given string) (brand.Logo, error) {
		if strings.Contains(given, "://") {
			return brand.Logo{}, errors.New("it is a URL, and Fjord serves only a file of its own; download it")
		}
		return brand.OpenLogo(path)
	}
}

func readBrand[T any](what string, parse func(string) (T, error), field func(*brand.Brand) *T) func(*reader, value) {
	return func(r *reader, v value) {
		parsed, err := parse(v.text)
		if err != nil {
			r.problem(v.name, fmt.Sprintf("%q cannot be used as %s: %v.", v.text, what, err), "correct %s, or unset it", v.name)
		}
		*field(&r.c.CallBrand) = parsed
	}
}
