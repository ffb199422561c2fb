package main

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"

	"github.com/goreleaser/nfpm/v2"
	_ "github.com/goreleaser/nfpm/v2/deb" // registers the format
	"github.com/goreleaser/nfpm/v2/files"
)

// debianFiles says where the texts go in a Debian system. All others keep their names below /usr/share/doc/fjord.
var debianFiles = map[string]string{
	"fjord.1":                    "/usr/share/man/man1/fjord.1.gz",
	"completions/fjord.bash":     "/usr/share/bash-completion/completions/fjord",
	"completions/_fjord":         "/usr/share/zsh/vendor-completions/_fjord",
	"completions/fjord.fish":     "/usr/share/fish/vendor_completions.d/fjord.fish",
	"systemd/fjord.service":      "/usr/lib/systemd/system/fjord.service",
	"systemd/fjord-epmd.service": "/usr/lib/systemd/system/fjord-epmd.service",
	"systemd/fjord.env":          "/usr/share/fjord/fjord.env", // postinst copies it
	"LICENSE":                    "/usr/share/doc/fjord/copyright",
}

// copyrightNote precedes Fjord's own license in the package's copyright file.
const copyrightNote = "Fjord is under the Apache License 2.0, which follows. The program also contains go-aac, under the GNU LGPL 2.1,\n" +
	"and other libraries. Their terms are in THIRD_PARTY_LICENSES in this folder.\n\n"

// writeDebian makes the package for one architecture.
func writeDebian(s source, b binary, texts map[string][]byte, out string) error {
	dir, err := os.MkdirTemp("", "fjord-deb-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	info := nfpm.WithDefaults(&nfpm.Info{
		Name: "fjord", Arch: b.arch, Platform: "linux", Version: s.debian(), VersionSchema: "none", MTime: s.time,
		Section: "net", Priority: "optional", Homepage: repository, License: licenceExpression,
		Maintainer: "The Fjord project <https://github.com/fjord-media/fjord>",
		Description: "WebRTC media server cluster over Erlang distribution\n" +
			"Serves group calls, on one node or on a cluster that needs no database.\nTakes the place of Fishjam Media Server 0.6.",
		DisableGlobbing: true,
		Overridables: nfpm.Overridables{
			Depends:    []string{"passwd"}, // useradd and groupadd
			Recommends: []string{"ca-certificates", "ffmpeg"},
			Scripts: nfpm.Scripts{
				PostInstall: filepath.Join(s.root, "release/debian/postinst"),
				PreRemove:   filepath.Join(s.root, "release/debian/prerm"),
				PostRemove:  filepath.Join(s.root, "release/debian/postrm"),
			},
		},
	})
	add := func(from, to string, mode fs.FileMode) {
		info.Contents = append(info.Contents, &files.Content{
			Source: from, Destination: to, Type: files.TypeFile, FileInfo: &files.ContentFileInfo{Owner: "root", Group: "root", Mode: mode, MTime: s.time},
		})
	}
	add(b.path, "/usr/bin/fjord", 0o755)
	for name, text := range texts {
		to := cmp.Or(debianFiles[name], "/usr/share/doc/fjord/"+name)
		if name == "LICENSE" {
			text = append([]byte(copyrightNote), text...)
		}
		if filepath.Ext(to) == ".gz" {
			var packed bytes.Buffer
			z, _ := gzip.NewWriterLevel(&packed, gzip.BestCompression)
			_, _ = z.Write(text)
			_ = z.Close()
			text = packed.Bytes()
		}
		path := filepath.Join(dir, url.PathEscape(name))
		if err := os.WriteFile(path, text, 0o644); err != nil {
			return err
		}
		add(path, to, 0o644)
	}
	if err := nfpm.PrepareForPackager(info, "deb"); err != nil {
		return err
	}
	packager, err := nfpm.Get("deb")
	if err != nil {
		return err
	}
	f, err := os.Create(filepath.Join(out, packager.ConventionalFileName(info)))
	if err != nil {
		return err
	}
	defer f.Close()
	return packager.Package(info, f)
}
