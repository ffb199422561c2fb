package httpapi

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/gin-gonic/gin"
	"golang.org/x/text/language"

	"github.com/fjord-media/fjord/http/assets"
)

// maxLanguageList bounds the work for a request without credentials. Browsers list their preferred languages first.
const maxLanguageList = 16

// callPages returns the choice of the call page for a request: that of ?lang=, or else of the browser's languages.
func callPages(p page) func(*gin.Context) *pageFile {
	var (
		tags  []language.Tag
		files []*pageFile
	)
	for _, name := range assets.Languages {
		tags = append(tags, language.Make(name))
		files = append(files, newPageFile(p, func() ([]byte, error) {
			texts, err := assets.ReadCatalog(name)
			if err != nil {
				return nil, err
			}
			return assets.CallPage(name, texts)
		}))
	}

	matcher := language.NewMatcher(tags)
	return func(c *gin.Context) *pageFile {
		c.Header("Referrer-Policy", "no-referrer")
		c.Writer.Header().Add("Vary", "Accept-Language")

		_, i := language.MatchStrings(matcher, wantedLanguages(c.Request)...)
		return files[i]
	}
}

// wantedLanguages lists each language apart, so that one which is malformed does not void the others.
func wantedLanguages(r *http.Request) (wanted []string) {
	for entry := range strings.SplitSeq(r.URL.Query().Get("lang")+","+r.Header.Get("Accept-Language"), ",") {
		if len(wanted) == maxLanguageList {
			break
		}
		wanted = append(wanted, fmt.Sprintf("%.40s", entry))
	}
	return wanted
}
