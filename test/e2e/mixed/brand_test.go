package mixed

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/spanlab"
)

type appearance struct {
	Title, Logo string
	Accent      struct{ Light, Dark string }
}

func logoFile(t *testing.T, kind string) (path string, data []byte) {
	t.Helper()
	path = filepath.Join(testkit.Root(t), "internal/base/brand/testdata", kind+"-33.webp")
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return path, data
}

func (l *clinicLab) appearanceAt(n *spanlab.Node, k clinicKey) appearance {
	l.t.Helper()
	var info struct{ Appearance appearance }
	n.Request(http.MethodPost, "/call/info", fmt.Sprintf(`{"invitation":%q}`, k.sign(`"room":"talk","sub":"ana","create":true`)), &info)
	return info.Appearance
}

// expectLogo asks as a browser does, without a token.
func (l *clinicLab) expectLogo(n *spanlab.Node, path string, want []byte) {
	l.t.Helper()
	request, err := http.NewRequestWithContext(l.t.Context(), http.MethodGet, "http://"+n.Address+path, nil)
	l.must(err)
	response, err := n.Client().Do(request)
	l.must(err)
	defer response.Body.Close()

	got, _ := io.ReadAll(response.Body)
	h := response.Header
	isSafe := h.Get("Content-Type") == "image/webp" && h.Get("X-Content-Type-Options") == "nosniff"
	if !bytes.Equal(got, want) || !isSafe || !strings.Contains(h.Get("Cache-Control"), "immutable") {
		l.t.Errorf("%s at %s: %q with %v", path, n.Name, got, h)
	}
}

func TestProjectBrandsItsCallPage(t *testing.T) {
	withClinics(t, 2, "spanning", func(t *testing.T, l *clinicLab) {
		serverPath, serverLogo := logoFile(t, "lossy")
		_, ownLogo := logoFile(t, "alpha")
		for _, n := range l.Nodes {
			n.Terminate()
			n.Env["FJ_CALL_TITLE"], n.Env["FJ_CALL_ACCENT_COLOR"], n.Env["FJ_CALL_LOGO_PATH"] = "Calls", "#00F", serverPath
			l.launch(n)
		}
		l.WaitTrunks(spanlab.Limit)
		encoded := base64.StdEncoding.EncodeToString(ownLogo)
		plain, c := l.addClinic("plain", ""), l.addClinic("clinic", `,"callTitle":" Clinic A","callLogo":"`+encoded+`"`)

		shared, own := l.appearanceAt(l.node(1), plain.Key), l.appearanceAt(l.node(1), c.Key)
		if shared.Title != "Calls" || shared.Accent.Light != "#0000ff" || own.Title != "Clinic A" || own.Accent != shared.Accent {
			t.Errorf("the server's brand is %+v, and the project's %+v", shared, own)
		}
		for _, n := range l.Nodes {
			l.expectLogo(n, shared.Logo, serverLogo)
			l.expectLogo(n, own.Logo, ownLogo)
		}

		change := func(fields string, status int, parts ...string) {
			t.Helper()
			l.send(l.node(0), clinicKey{}, "PATCH /project/clinic {"+fields+"}", status, parts...)
		}
		change(`"callTitle":"B","callLogo":"https://example.com/logo.png"`, http.StatusBadRequest, "callLogo", "not its path or URL")
		change(`"callLogo":"data:image/svg+xml;base64,PHN2Zy8+"`, http.StatusBadRequest, "SVG")
		change(`"callAccentColor":"teal"`, http.StatusBadRequest, "callAccentColor", "hexadecimal")
		change(`"callAccentColor":"FFFF00"`, http.StatusOK, `"callTitle":"Clinic A"`, `"#ffff00"`, own.Logo)

		l.node(1).Terminate()
		change(`"callTitle":null,"callLogo":null`, http.StatusOK, `"callLogoPath":null`)
		l.launch(l.node(1))
		time.Sleep(5 * time.Second)
		if got := l.appearanceAt(l.node(1), c.Key); got.Title != "Calls" || got.Logo != shared.Logo || got.Accent.Dark != "#ffff00" {
			t.Errorf("the node that was absent has %+v", got)
		}
		l.send(l.node(1), clinicKey{}, "GET "+own.Logo, http.StatusNotFound)

		change(`"callLogo":"data:image/webp;base64,`+encoded+`"`, http.StatusOK, own.Logo)
		l.send(l.node(0), clinicKey{}, "DELETE /project/clinic", http.StatusNoContent)
		l.send(l.node(1), clinicKey{}, "GET "+own.Logo, http.StatusNotFound)
	})
}

// The sample has a project with a title, a color and a logo. See docs/develop/formats.md.
func TestStoredBrandOpens(t *testing.T) {
	sample := filepath.Join(testkit.Root(t), "testdata/formats/projects-2/state.db")
	withClinics(t, 1, standalone, func(t *testing.T, l *clinicLab) {
		n := l.node(0)
		_, logo := logoFile(t, "alpha")
		state, err := os.ReadFile(sample)
		l.must(err)
		n.Terminate()
		giveState(t, n, state)
		time.Sleep(time.Hour)
		l.launch(n)

		got := l.appearanceAt(n, l.addKey("/project/clinic", ""))
		if got.Title != "Clinic A" || got.Accent.Dark != "#00aa77" {
			t.Errorf("it reads as %+v", got)
		}
		l.expectLogo(n, got.Logo, logo)
	})
}
