package assets

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"maps"
	"strings"
)

// Languages are the BCP 47 tags of the catalogs in call/languages, in the order of the lobby's menu. English is the first.
var Languages = []string{"en", "de", "es", "fr", "it", "pl", "pt", "uk", "ar", "hi", "zh-Hans", "ja"}

// Catalog has the texts of the call page by their keys, in the JSON format of i18next 4.
type Catalog map[string]string

// ReadCatalog returns the file of one of Languages as it is.
func ReadCatalog(language string) (texts Catalog, err error) {
	file, err := Read("call/languages/" + language + ".json")
	if err != nil {
		return nil, err
	}

	err = json.Unmarshal(file, &texts)
	return texts, err
}

// CallPage is the call page with one catalog inside, so that a guest makes no request for it. English
// fills in the texts that it lacks, which Weblate leaves empty.
func CallPage(language string, texts Catalog) ([]byte, error) {
	page, pageErr := Read("built/call.html")
	complete, catalogErr := ReadCatalog(Languages[0])
	options, optionsErr := languageOptions(language)
	if err := errors.Join(pageErr, catalogErr, optionsErr); err != nil {
		return nil, err
	}

	translated := maps.Clone(texts)
	maps.DeleteFunc(translated, func(_, text string) bool { return text == "" })
	maps.Copy(complete, translated)
	catalog, err := json.Marshal(complete) // it escapes "<", so no text can end the script element
	if err != nil {
		return nil, err
	}

	direction := "ltr"
	if language == "ar" {
		direction = "rtl"
	}

	pairs := []string{"{{lang}}", language, "{{dir}}", direction, "{{languageOptions}}", options, "{{catalog}}", string(catalog)}
	for key, text := range complete {
		pairs = append(pairs, "{{"+key+"}}", html.EscapeString(text))
	}

	var document bytes.Buffer
	_, err = strings.NewReplacer(pairs...).WriteString(&document, string(page))
	return document.Bytes(), err
}

// languageOptions names each language in its own words.
func languageOptions(chosen string) (string, error) {
	var options strings.Builder
	for _, language := range Languages {
		texts, err := ReadCatalog(language)
		if err != nil {
			return "", err
		}

		selected := ""
		if language == chosen {
			selected = " selected"
		}
		fmt.Fprintf(&options, `<option value="%s" lang="%[1]s"%s>%s</option>`, language, selected, html.EscapeString(texts["languageName"]))
	}
	return options.String(), nil
}
