//go:build e2e

package release

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// A reader of an archive or of the Debian package reaches every page from the README, and every relative link leads to a file.
func TestPackagesContainTheManual(t *testing.T) {
	testkit.NeedTools(t, "tar", "dpkg-deb")
	archive, debian := t.TempDir(), t.TempDir()
	command(t, archive, "tar", "--strip-components=1", "-xf", only(t, "fjord_*.tar.gz"))
	command(t, debian, "dpkg-deb", "--extract", only(t, "*.deb"), ".")
	pages := strings.Fields(command(t, filepath.Join(shared, "clone"), "git", "ls-files", "docs/*.md"))
	if len(pages) < 50 {
		t.Fatalf("the source has only the pages %q", pages)
	}
	for name, folder := range map[string]string{"archive": archive, "Debian package": filepath.Join(debian, "usr/share/doc/fjord")} {
		t.Run(name, func(t *testing.T) {
			files, reached := os.DirFS(folder), map[string]bool{}
			followLinks(t, files, "the reader", "README.md", reached)
			for _, page := range pages {
				if strings.HasPrefix(page, "docs/develop/adr/") { // the index links to their folder
					followLinks(t, files, "the reader", page, reached)
				}
				if !reached[page] {
					t.Errorf("no link leads to %s", page)
				}
			}
		})
	}
}

var (
	fencedCode    = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	relativeLinks = regexp.MustCompile(`(?:\]\(|<img src=")([^)"\s#:]+)[)"#]`)
)

func followLinks(t *testing.T, files fs.FS, from, name string, reached map[string]bool) {
	if reached[name] {
		return
	}
	reached[name] = true
	text, err := fs.ReadFile(files, name)
	if err != nil {
		t.Errorf("from %s: %v", from, err)
	}
	if path.Ext(name) != ".md" {
		return
	}
	for _, link := range relativeLinks.FindAllSubmatch(fencedCode.ReplaceAll(text, nil), -1) {
		followLinks(t, files, name, path.Join(path.Dir(name), string(link[1])), reached)
	}
}
