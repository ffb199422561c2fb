//go:build e2e

package browser

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
)

// siteBase is a path as on GitHub Pages, where a link that ignores it breaks.
const siteBase = "/fjord/"

// ownHostOnly makes Chromium refuse each request to another host, and report it as an error on the console.
const ownHostOnly = "default-src 'self' data: 'unsafe-inline' 'unsafe-eval'"

// The manual's site builds, and works on a phone without any other host.
func TestSite(t *testing.T) {
	overlap(t, light) // it has no media, and mostly waits for a build in one thread
	testkit.NeedTools(t, "npm")
	folder := t.TempDir()
	build := exec.CommandContext(t.Context(), filepath.Join(testkit.Root(t), "scripts", "site.sh"), "--base", siteBase, "--outDir", folder)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	files := http.StripPrefix(siteBase, http.FileServer(http.Dir(folder)))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", ownHostOnly)
		files.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	reader := &visitor{openDashboard(t, server.URL+siteBase), "the reader"}
	reader.until("the site has started", `!!document.querySelector("#app").__vue_app__`)
	reader.do("shoot", map[string]any{"width": 390, "height": 844}, nil)

	readEveryPage(reader)
	reader.click("Search")
	for query, page := range map[string]string{
		"EPMD":     "reference/ports|cluster/how-it-works",
		"firewall": "reference/ports|cluster/firewall",
		"OBS":      "guides/whip",
		"record":   "guides/recording",
		"503":      "reference/rest",
		"CORS":     "operate/troubleshooting",
		"no video": "operate/troubleshooting",
		"Caddy":    "operate/https",
	} {
		if first := firstResult(reader, query); !regexp.MustCompile("^" + siteBase + "docs/(" + page + `)\.html`).MatchString(first) {
			t.Errorf("the search for %s finds %s first, want %s", query, first, page)
		}
	}
	// The page with this title would be the first result if the search had the pages for contributors.
	first := firstResult(reader, "releases")
	if strings.Contains(first, "/develop/release") {
		t.Errorf("the search finds %s, which is for contributors", first)
	}
	reader.quiet()
}

// sitePage is what the browser shows of a page.
type sitePage struct {
	Links, IDs []string
	Diagrams   int
	Overflow   int // pixels beyond the window's width
}

// sidebarPaths returns the pages in the sidebar of the open page.
func sidebarPaths(reader *visitor) (paths []string) {
	reader.do("evaluate", map[string]any{"code": `[...document.querySelectorAll(".VPSidebar a")].map((a) => a.pathname)`}, &paths)
	return paths
}

// readEveryPage follows the links of the users' and the contributors' sidebars, and checks that each link on those pages has a target.
func readEveryPage(reader *visitor) {
	t := reader.t
	paths := sidebarPaths(reader)
	contributing := siteBase + "CONTRIBUTING.html"
	if slices.Contains(paths, contributing) {
		t.Fatal("the users' sidebar has the pages for contributors")
	}
	openSitePage(reader, contributing)
	paths = slices.Concat(paths, sidebarPaths(reader), []string{siteBase + "docs/", siteBase})
	openSitePage(reader, siteBase)
	pages, targets := map[string]sitePage{}, map[string]bool{}
	for _, path := range paths {
		page := openSitePage(reader, path)
		pages[path], targets[path] = page, true
		for _, id := range page.IDs {
			targets[path+"#"+id] = true
		}
		if want := strings.Count(sourceOf(t, path), "```mermaid"); page.Diagrams != want {
			t.Errorf("%s shows %d of %d diagrams", path, page.Diagrams, want)
		}
		if page.Overflow > 0 {
			t.Errorf("%s is %d pixels wider than a phone", path, page.Overflow)
		}
	}
	inRepository := regexp.MustCompile(`^https://github.com/fjord-media/fjord/(?:blob|tree)/main/([^#]*)`)
	for path, page := range pages {
		for _, link := range page.Links {
			if file := inRepository.FindStringSubmatch(link); file != nil {
				if _, err := os.Stat(filepath.Join(testkit.Root(t), file[1])); err != nil {
					t.Errorf("%s: %v", path, err)
				}
			} else if strings.HasPrefix(link, "/") && !targets[link] {
				t.Errorf("%s: the site has no %s", path, link)
			}
		}
	}
}

// openSitePage clicks a link to a page, and waits for its images and diagrams.
func openSitePage(reader *visitor, path string) (page sitePage) {
	reader.t.Helper()
	reader.do("evaluate", map[string]any{"code": fmt.Sprintf(`(async () => {
		const all = (selector) => [...document.querySelectorAll(selector)];
		const until = async (what, condition) => {
			for (const end = Date.now() + %d; !condition(); await new Promise((done) => setTimeout(done, 5))) {
				if (Date.now() > end) throw new Error(location.pathname + " does not show " + what);
			}
		};
		const previous = all(".vp-doc h1")[0];
		all("a").find((a) => a.origin === location.origin && a.pathname === %q && !a.hash).click();
		await until("its title", () => ![previous, undefined].includes(all(".vp-doc h1")[0]));
		await until("its diagrams", () => all("pre.diagram").length === 0);
		await Promise.all(all(".vp-doc img").map((image) => image.decode()));
		return {
			links: all(".vp-doc a").map((a) => decodeURI(a.href.replace(location.origin, ""))),
			ids: all(".vp-doc [id]").map((element) => element.id),
			diagrams: all(".diagram > svg").length,
			overflow: document.documentElement.scrollWidth - document.documentElement.clientWidth,
		};
	})()`, (testkit.Slack * dashLimit).Milliseconds(), path)}, &page)
	return page
}

// sourceOf returns the Markdown of a page of the site.
func sourceOf(t *testing.T, path string) string {
	t.Helper()
	name, isFile := strings.CutSuffix(strings.TrimPrefix(path, siteBase), ".html")
	if !isFile {
		name += "README"
	}
	text, err := os.ReadFile(filepath.Join(testkit.Root(t), name+".md"))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// firstResult types a query into the open search.
func firstResult(reader *visitor, query string) (link string) {
	reader.t.Helper()
	reader.do("fill", map[string]any{"selector": "#localsearch-input", "text": ""}, nil)
	reader.until("the earlier results are gone", `!document.querySelector("a.result")`)
	reader.do("fill", map[string]any{"selector": "#localsearch-input", "text": query}, nil)
	reader.until("the search finds "+query, `!!document.querySelector("a.result")`)
	reader.do("evaluate", map[string]any{"code": `document.querySelector("a.result").getAttribute("href")`}, &link)
	return link
}
