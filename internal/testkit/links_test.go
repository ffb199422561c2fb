package testkit

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var (
	codeBlocks    = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	markdownLinks = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	headings      = regexp.MustCompile(`(?m)^#+ (.*)$`)
	notInAnchor   = regexp.MustCompile(`\]\([^)]*\)|[^\pL\pN _-]`)
	// citedPages are paths such as docs/reference/cluster.md#ports in messages and comments.
	citedPages = regexp.MustCompile(`(?:^|[^\w/.-])(docs/[\w/-]+\.md(?:#[\w-]+)?)`)
)

// anchors are those that GitHub gives to the headings of a page.
func anchors(page string) map[string]bool {
	found := map[string]bool{}
	for _, heading := range headings.FindAllStringSubmatch(codeBlocks.ReplaceAllString(page, ""), -1) {
		base := strings.ReplaceAll(strings.ToLower(notInAnchor.ReplaceAllString(heading[1], "")), " ", "-")
		name := base
		for n := 1; found[name]; n++ {
			name = fmt.Sprintf("%s-%d", base, n)
		}
		found[name] = true
	}
	return found
}

// TestDocumentedLinks checks the links between pages, and the pages that other files cite.
func TestDocumentedLinks(t *testing.T) {
	check := func(from, dir, link string) {
		file, anchor, _ := strings.Cut(link, "#")
		target := filepath.Join(Root(t), dir, file)
		if file == "" {
			target = filepath.Join(Root(t), from)
		}
		if _, err := os.Stat(target); err != nil {
			t.Errorf("%s: %s does not exist", from, link)
		} else if page, _ := os.ReadFile(target); anchor != "" && strings.HasSuffix(target, ".md") && !anchors(string(page))[anchor] {
			t.Errorf("%s: %s names no heading", from, link)
		}
	}
	checked := 0
	walk(t, func(name string) {
		pattern, dir := citedPages, "."
		switch path.Ext(name) {
		case ".md":
			pattern, dir = markdownLinks, path.Dir(name)
		case ".go", ".ts", ".html", ".yaml", ".sh", ".txt":
		default:
			return
		}
		if strings.HasSuffix(name, "_test.go") || strings.Contains("/"+name, "/dist/") && !strings.HasPrefix(name, "node/") {
			return
		}
		text, err := os.ReadFile(filepath.Join(Root(t), name))
		if err != nil {
			t.Fatal(err)
		}
		for _, link := range pattern.FindAllStringSubmatch(codeBlocks.ReplaceAllString(string(text), ""), -1) {
			if checked++; !strings.Contains(link[1], ":") {
				check(name, dir, link[1])
			}
		}
	})
	if checked < 100 {
		t.Errorf("only %d links were found", checked)
	}
}
