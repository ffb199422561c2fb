package httpapi

import (
	"regexp"

	"github.com/fjord-media/fjord/http/internal/livekit/auth"
	"github.com/fjord-media/fjord/http/internal/livekit/twirp"
)

// RoutesForTest lists the routes of an API as "METHOD /path/{param}".
func RoutesForTest(opts Options) []string {
	a := newAPI(opts)
	var list []string
	for _, r := range a.routes().Routes() {
		list = append(list, r.Method+" "+regexp.MustCompile(`:(\w+)`).ReplaceAllString(r.Path, "{$1}"))
	}
	return list
}

// TwirpMethodsForTest lists the methods below /twirp/.
func TwirpMethodsForTest(opts Options) []string {
	return newAPI(opts).liveKitAPI().(*twirp.Mux[auth.Claims]).Methods()
}
