package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
)

const repository = "https://github.com/fjord-media/fjord"

// manualFiles are the patterns of the pages and images that a release contains, under their names in the source.
var manualFiles = []string{
	"README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "client/README.md", "client/*/README.md",
	"docs/*.md", "docs/*/*.md", "docs/*/*/*.md", "docs/images/*",
}

// codeOrLink matches code, in which nothing is a link, or a relative link with its path and its anchor.
var codeOrLink = regexp.MustCompile("(?ms)^ *```.*?^ *```|^    [^\n]*|`[^`\n]*`" + `|\]\(([^)\s#:]+)(#[^)\s]*)?\)`)

// manual returns the manual's files, with links that work outside the repository.
func manual(s source) (map[string][]byte, error) {
	tree, files := os.DirFS(s.root), map[string][]byte{}
	for _, pattern := range manualFiles {
		names, err := fs.Glob(tree, pattern)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			if strings.Contains(name, "/.") {
				continue
			}
			if files[name], err = fs.ReadFile(tree, name); err != nil {
				return nil, err
			}
		}
	}
	var faults []error
	for name, text := range files {
		if path.Ext(name) != ".md" {
			continue
		}
		files[name] = codeOrLink.ReplaceAllFunc(text, func(match []byte) []byte {
			if match[0] != ']' {
				return match
			}
			link := codeOrLink.FindSubmatch(match)
			target, err := packagedLink(s, files, name, string(link[1]))
			faults = append(faults, err)
			return fmt.Appendf(nil, "](%s%s)", target, link[2])
		})
	}
	return files, errors.Join(faults...)
}

// packagedLink leads to a file of the manual, or else to the repository at the release's commit.
func packagedLink(s source, files map[string][]byte, page, link string) (string, error) {
	target := path.Join(path.Dir(page), link)
	if files[target] != nil {
		return link, nil
	}
	if files[path.Join(target, "README.md")] != nil {
		return path.Join(link, "README.md"), nil // only GitHub shows it in place of the folder
	}
	info, err := fs.Stat(os.DirFS(s.root), target)
	if err != nil {
		return "", fmt.Errorf("a link in %s: %w", page, err)
	}
	view := "blob"
	if info.IsDir() {
		view = "tree"
	}
	return strings.Join([]string{repository, view, s.commit, target}, "/"), nil
}
