package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

func manualWith(t *testing.T, page string) (map[string][]byte, error) {
	t.Helper()
	root, other := t.TempDir(), &fstest.MapFile{Data: []byte("text")}
	files := fstest.MapFS{
		"docs/start/page.md": {Data: []byte(page)}, "README.md": other, "client/README.md": other,
		"docs/images/a.png": other, "proto/peer.proto": other, "examples/chat/README.md": other,
	}
	if err := os.CopyFS(root, files); err != nil {
		t.Fatal(err)
	}
	return manual(source{root: root, commit: "abcdef0"})
}

func TestLinksOfThePackagedManual(t *testing.T) {
	for page, want := range map[string]string{
		"[a](../../README.md#try-it) ![b](../images/a.png)":  "",
		"[a](#here) [b](https://go.dev/dl/)":                 "",
		"`list[0](x)`\n\n    f[0](x)\n\n```js\nf[0](x)\n```": "",
		"[`a`](../../client#install)":                        "[`a`](../../client/README.md#install)",
		"[a](../../proto/peer.proto)":                        "[a](" + repository + "/blob/abcdef0/proto/peer.proto)",
		"[a](../../examples/chat#run)":                       "[a](" + repository + "/tree/abcdef0/examples/chat#run)",
	} {
		if want == "" {
			want = page
		}
		files, err := manualWith(t, page)
		if got := string(files["docs/start/page.md"]); err != nil || got != want {
			t.Errorf("%q became %q, want %q: %v", page, got, want, err)
		}
	}
}

func TestBrokenLinkFailsTheRelease(t *testing.T) {
	_, err := manualWith(t, "[a](gone.md)")
	if err == nil || !strings.Contains(err.Error(), "docs/start/gone.md") {
		t.Errorf("the error is %v", err)
	}
}
