package httpapi_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/http/assets"
)

func TestCallPageHasTheGuestsLanguage(t *testing.T) {
	api := newTestAPI(nil)
	for _, c := range []struct{ query, browser, want string }{
		{"", "", "en"},
		{"", "de-AT,de;q=0.9,en;q=0.8", "de"},
		{"", "nl-NL,nl;q=0.9,fr;q=0.8,en;q=0.7", "fr"},
		{"", "pt-PT", "pt"},
		{"", "es-419", "es"},
		{"", "zh-CN,zh;q=0.9", "zh-Hans"},
		{"", "ko-KR", "en"},
		{"", "ru-RU,ru;q=0.9", "en"},
		{"", "de;q=0,ja", "ja"},
		{"", "?!,it", "it"},
		{"", strings.Repeat("x,", 5000) + "de", "en"},
		{"?lang=ar", "de", "ar"},
		{"?lang=en", "de", "en"},
		{"?lang=pt_BR", "de", "pt"},
		{"?lang=UK", "de", "uk"},
		{"?lang=zh", "de", "zh-Hans"},
		{"?lang=klingon", "pl", "pl"},
		{"?lang=", "hi-IN", "hi"},
	} {
		w := fetch(api, "/call"+c.query, "Accept-Language", c.browser)
		page := w.Body.String()
		if !strings.Contains(page, `<html lang="`+c.want+`"`) || strings.Contains(page, `dir="rtl">`) != (c.want == "ar") {
			t.Errorf("%s with %.40q begins %.60q, want %s", c.query, c.browser, page, c.want)
		}
		if !slices.Contains(w.Header().Values("Vary"), "Accept-Language") {
			t.Errorf("a cache may serve another language: %v", w.Header())
		}

		for _, language := range assets.Languages {
			texts, _ := assets.ReadCatalog(language)
			if strings.Contains(page, texts["loadingAdvice"]) != (language == c.want) {
				t.Errorf("the page for %s is wrong about the texts of %s", c.want, language)
			}
		}
	}
}

func TestCachedCallPageFollowsTheLanguage(t *testing.T) {
	api := newTestAPI(nil)
	cached := fetch(api, "/call", "Accept-Language", "de").Header().Get("ETag")
	for language, want := range map[string]int{"de": 304, "fr": 200} {
		if got := fetch(api, "/call", "Accept-Language", language, "If-None-Match", cached).Code; got != want {
			t.Errorf("%s: %d, want %d", language, got, want)
		}
	}
}
