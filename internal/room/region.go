package room

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

const maxRegion = 255

// ReadRegion reads the field "region" of a request, and normalizes it like FJ_REGION. nil and ""
// name no region. Its error is an *InputError.
func ReadRegion(v any) (string, error) {
	text, ok := v.(string)
	region := strings.ToLower(strings.TrimSpace(text))
	if v != nil && !ok || len(region) > maxRegion || !utf8.ValidString(text) {
		return "", Invalid("region", "a string of at most 255 bytes", v)
	}
	return region, nil
}

// RegionLister is implemented by a service that knows the regions of its nodes.
type RegionLister interface {
	// Regions returns those of the connected nodes and of this one, sorted.
	Regions() []string
}

// RegionWarning is empty unless a request names a region that a RegionLister does not have. That is
// not an error, because a misspelled region looks like one whose nodes are all down.
func RegionWarning(service any, region string) string {
	lister, ok := service.(RegionLister)
	if !ok || region == "" {
		return ""
	}
	known := lister.Regions()
	if slices.Contains(known, region) {
		return ""
	}
	return fmt.Sprintf("no connected node reports the region %+.64q, so it may have no effect; known regions: %s",
		region, cmp.Or(strings.Join(known, ", "), "none"))
}
