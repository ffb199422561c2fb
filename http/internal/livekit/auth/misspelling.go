package auth

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	spelling "github.com/fjord-media/fjord/http/internal/fields"
)

// restriction is a claim whose absence may permit more than its value.
type restriction struct {
	name    string
	neutral any  // the value that restricts nothing
	generic bool // an application may have a claim of this name beside the grant
}

func (r restriction) isIn(value any) bool { return !isEmpty(value) && value != r.neutral }

// A misspelling of any other claim only withholds a right, or is an application's own, such as kid beside kind.
var (
	restrictingGrants = []restriction{
		{name: "canPublish", neutral: true}, {name: "canSubscribe", neutral: true}, {name: "canPublishData", neutral: true},
		{name: "canPublishSources"}, {name: "hidden", neutral: false, generic: true},
	}
	restrictingClaims = []restriction{{name: "roomConfig"}}
)

// misspellings are the restrictions that the decoder of a token has lost.
type misspellings struct{ grant, config error }

// CheckSpelling refuses a token that would permit its participant more than the backend meant.
func (c Claims) CheckSpelling() error { return c.misspelt.grant }

// findMisspellings takes the payload of a token that has been verified and decoded.
func findMisspellings(payload string) (found misspellings) {
	text, _ := base64.RawURLEncoding.DecodeString(strings.TrimRight(payload, "="))
	var claims map[string]any
	_ = json.Unmarshal(text, &claims) // a number that is out of range leaves the rest readable

	video, _ := claimIn(claims, "video").(map[string]any)
	grant := cmp.Or(misspeltIn(video, "video.", restrictingGrants), misplacedIn(claims, video))
	return misspellings{grant: grant, config: misspeltIn(claims, "", restrictingClaims)}
}

// misplacedIn finds a restriction beside the grant that lacks it.
func misplacedIn(claims, video map[string]any) error {
	for _, r := range restrictingGrants {
		if !r.generic && claimIn(video, r.name) == nil && r.isIn(claimIn(claims, r.name)) {
			return fmt.Errorf("the token has the claim %[1]s outside of video (did you mean video.%[1]s?)", r.name)
		}
	}
	return nil
}

// misspeltIn finds a name that is near that of a restriction which the object lacks.
func misspeltIn(object map[string]any, parent string, restrictions []restriction) error {
	names := slices.Sorted(maps.Keys(object))
	for _, r := range restrictions {
		if claimIn(object, r.name) != nil {
			continue
		}

		for _, name := range names {
			if r.isIn(object[name]) && spelling.Misspells(name, r.name) {
				return fmt.Errorf("the token has the unknown claim %+q (did you mean %s?)", parent+name, r.name)
			}
		}
	}
	return nil
}

// claimIn ignores case, as the decoder does.
func claimIn(object map[string]any, name string) any {
	for key, value := range object {
		if value != nil && strings.EqualFold(key, name) {
			return value
		}
	}
	return nil
}

func isEmpty(v any) bool {
	switch value := v.(type) {
	case []any:
		return len(value) == 0
	case map[string]any:
		return len(value) == 0
	}
	return v == nil
}
