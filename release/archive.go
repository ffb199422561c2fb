package main

import (
	"archive/tar"
	"compress/gzip"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// entry is a file or, with a nil content and a directory's mode, a folder of an archive.
type entry struct {
	name    string
	content []byte
	mode    int64
	owner   int // user and group
}

// writeTar writes entries in the given order; nothing in it depends on the machine.
func writeTar(w io.Writer, entries []entry, at time.Time) error {
	t := tar.NewWriter(w)
	for _, e := range entries {
		h := &tar.Header{Name: e.name, Mode: e.mode, Size: int64(len(e.content)), ModTime: at, Uid: e.owner, Gid: e.owner, Typeflag: tar.TypeReg, Format: tar.FormatPAX}
		if strings.HasSuffix(e.name, "/") {
			h.Typeflag = tar.TypeDir
		}
		if err := t.WriteHeader(h); err != nil {
			return err
		}
		if _, err := t.Write(e.content); err != nil {
			return err
		}
	}
	return t.Close()
}

// writeArchive packs the program and its texts into a folder of their own.
func writeArchive(s source, b binary, texts map[string][]byte, out string) error {
	program, err := os.ReadFile(b.path)
	if err != nil {
		return err
	}
	name := strings.Join([]string{"fjord", s.plain(), b.system, b.arch}, "_")
	entries := []entry{{name: name + "/", mode: 0o755}, {name: name + "/fjord", content: program, mode: 0o755}}
	folders := map[string]bool{}
	for _, file := range slices.Sorted(maps.Keys(texts)) {
		if b.system != "linux" && strings.HasPrefix(file, "systemd/") {
			continue
		}
		for i, c := range file {
			if dir := file[:i]; c == '/' && !folders[dir] {
				folders[dir] = true
				entries = append(entries, entry{name: name + "/" + dir + "/", mode: 0o755})
			}
		}
		entries = append(entries, entry{name: name + "/" + file, content: texts[file], mode: 0o644})
	}
	return writeTarGz(filepath.Join(out, name+".tar.gz"), entries, s.time)
}

func writeTarGz(file string, entries []entry, at time.Time) error {
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	defer f.Close()
	z := gzip.NewWriter(f)
	if err := writeTar(z, entries, at); err != nil {
		return err
	}
	return z.Close()
}
