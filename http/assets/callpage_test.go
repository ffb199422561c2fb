package assets

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var placeholder = regexp.MustCompile(`\{\{(\w+)\}\}`)

func catalogOf(t *testing.T, language string) Catalog {
	t.Helper()
	texts, err := ReadCatalog(language)
	if err != nil {
		t.Fatal(err)
	}
	return texts
}

func baseOf(key string) string {
	base, _, _ := strings.Cut(key, "_")
	return base
}

func placeholdersOf(text string) []string {
	return slices.Sorted(slices.Values(placeholder.FindAllString(text, -1)))
}

func keysOf(texts Catalog) []string {
	bases := map[string]bool{}
	for key := range texts {
		bases[baseOf(key)] = true
	}
	return slices.Sorted(maps.Keys(bases))
}

func TestCatalogsAgreeWithEnglish(t *testing.T) {
	english := catalogOf(t, "en")
	files, _ := filepath.Glob("call/languages/*")
	if len(files) != len(Languages) || len(files) < 12 {
		t.Errorf("the languages are %v, and the files %v", Languages, files)
	}

	for _, language := range Languages {
		texts := catalogOf(t, language)
		for _, key := range keysOf(english) {
			if texts[key] == "" && texts[key+"_other"] == "" {
				t.Errorf("%s lacks %s", language, key)
			}
		}

		for key, text := range texts {
			source, known := english[key]
			if key != baseOf(key) {
				source, known = english[baseOf(key)+"_other"]
			}
			if !known || !slices.Equal(placeholdersOf(text), placeholdersOf(source)) {
				t.Errorf("%s has %s: %q, and English %q", language, key, text, source)
			}
		}
	}
}

// A text that says "Press “Join”" must use the words on that button.
func TestTextsNameButtonsByTheirLabels(t *testing.T) {
	english := catalogOf(t, "en")
	for _, language := range Languages {
		texts := catalogOf(t, language)
		for _, button := range []string{"join", "unmute", "copyLink", "copyHostLink", "participants"} {
			for key, source := range english {
				if strings.Contains(source, "“"+english[button]+"”") && !strings.Contains(texts[key], texts[button]) {
					t.Errorf("%s: %q does not name %q", language, texts[key], texts[button])
				}
			}
		}
	}
}

// The type check of the page covers the keys that it computes.
func TestPageUsesTheKeysOfEnglish(t *testing.T) {
	var source strings.Builder
	scripts, _ := filepath.Glob("call/*.js")
	for _, name := range append(scripts, "call/index.html") {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		source.Write(text)
	}

	keys := keysOf(catalogOf(t, "en"))
	used := regexp.MustCompile(`\b(?:t|around)\("([\w-]+)"|[">]\s?\{\{(\w+)\}\}`).FindAllStringSubmatch(source.String(), -1)
	if len(used) < len(keys)/2 {
		t.Fatalf("the page uses only %d keys", len(used))
	}
	for _, found := range used {
		key := found[1] + found[2]
		if !slices.Contains(keys, key) && !slices.Contains([]string{"lang", "dir", "catalog", "languageOptions"}, key) {
			t.Errorf("English lacks %s", key)
		}
	}

	for _, key := range keys {
		family, _, _ := strings.Cut(key, "-")
		forms := []string{`"` + key + `"`, "{{" + key + "}}", "`" + family + "-${"}
		if key != "languageName" && !slices.ContainsFunc(forms, func(form string) bool { return strings.Contains(source.String(), form) }) {
			t.Errorf("the page does not use %s", key)
		}
	}
}

func TestEnglishFillsACatalogAndTextStaysText(t *testing.T) {
	const markup = `</script><b>"{{send}}`
	page, err := CallPage("de", Catalog{"send": "Senden", "done": "", "cancel": markup})
	if err != nil {
		t.Fatal(err)
	}

	for _, want := range []string{
		`<html lang="de" dir="ltr">`, `value="de" lang="de" selected>Deutsch<`, ">Senden<", ">Done<", `"done":"Done"`, `"leave":"Leave"`,
		">&lt;/script&gt;&lt;b&gt;&#34;{{send}}<",
	} {
		if !strings.Contains(string(page), want) {
			t.Errorf("the page lacks %s", want)
		}
	}
	if strings.Contains(string(page), "</script><b>") {
		t.Error("a text has become markup")
	}
}

// A refusal without a text would tell the guest that the call cannot be reached.
func TestEveryCodeOfTheServerHasAText(t *testing.T) {
	document, err := Read("openapi.json")
	if err != nil {
		t.Fatal(err)
	}

	english := catalogOf(t, "en")
	for first, prefix := range map[string]string{"link-invalid": "error-", "recording-off": "error-", "retrying": "recording-", "has-problem": "recording-"} {
		found := regexp.MustCompile(`"enum": \[(\s*"` + first + `"[^\]]*)\]`).FindSubmatch(document)
		if found == nil {
			t.Fatalf("no list of codes begins with %s", first)
		}

		for _, code := range regexp.MustCompile(`[\w-]+`).FindAllString(string(found[1]), -1) {
			if english[prefix+code] == "" && code != "server-error" {
				t.Errorf("English lacks %s", prefix+code)
			}
		}
	}
}
