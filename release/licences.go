package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/google/licensecheck"
)

// part is something that is linked into the server and has a licence of its own.
type part struct {
	name, version string
	kind          string // of package URL: golang, or npm for files that we embed
	ids           []string
	files         map[string][]byte // licences and notices by their names in the part
}

// listed is a package as go list prints it.
type listed struct {
	ImportPath, Dir string
	Standard        bool
	EmbedFiles      []string
	Module          *listedModule
}

type listedModule struct {
	Path, Version, Dir string
	Main               bool
}

// licenceFile matches the names of licences and notices, not of sources.
var licenceFile = regexp.MustCompile(`(?i)^(.*[._-])?(licen[cs]es?|copying|notice|patents)([._-].*)?$`)

// licenceExpression names our own licence and the one copyleft licence of the binary, that of go-aac.
const licenceExpression = "Apache-2.0 AND LGPL-2.1-or-later"

// recognised is how much of a licence's text must be that of known licences.
const recognised = 75 // per cent

// linked finds all parts of the binaries for the targets. A part without a
// licence that is recognised is an error.
func linked(s source, targets []string) ([]part, error) {
	found := map[string]*part{}
	for _, target := range targets {
		system, arch, _ := strings.Cut(target, "/")
		out, err := goTool(s.root, []string{"GOOS=" + system, "GOARCH=" + arch}, "list", "-deps", "-tags", "nomsgpack", "-json=ImportPath,Dir,Standard,EmbedFiles,Module", "./cmd/fjord")
		if err != nil {
			return nil, err
		}
		for decoder := json.NewDecoder(bytes.NewReader(out)); ; {
			var p listed
			if err := decoder.Decode(&p); errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				return nil, err
			}
			if err := addPackage(found, p); err != nil {
				return nil, err
			}
		}
	}
	if err := addGo(s, found); err != nil {
		return nil, err
	}
	var parts []part
	for _, p := range found {
		if err := p.identify(); err != nil {
			return nil, err
		}
		parts = append(parts, *p)
	}
	slices.SortFunc(parts, func(a, b part) int { return strings.Compare(a.name, b.name) })
	return parts, nil
}

// addPackage collects the licences that hold for a package: those of its folder
// and of each one above it in its module. Of ours only embedded folders count,
// and only those that carry a licence.
func addPackage(found map[string]*part, p listed) error {
	switch {
	case p.Standard:
		return nil
	case p.Module == nil:
		return fmt.Errorf("%s belongs to no module", p.ImportPath)
	case p.Module.Main:
		return addEmbedded(found, p)
	}
	m := found[p.Module.Path]
	if m == nil {
		m = &part{name: p.Module.Path, version: p.Module.Version, kind: "golang", files: map[string][]byte{}}
		found[p.Module.Path] = m
	}
	for dir := p.Dir; ; dir = filepath.Dir(dir) {
		if err := m.collect(p.Module.Dir, dir); err != nil {
			return err
		}
		if dir == p.Module.Dir {
			return nil
		}
	}
}

func addEmbedded(found map[string]*part, p listed) error {
	for _, file := range p.EmbedFiles {
		dir := filepath.Join(p.Dir, filepath.Dir(file))
		if dir == p.Dir || found[dir] != nil {
			continue
		}
		m := &part{kind: "npm", files: map[string][]byte{}}
		if err := m.collect(dir, dir); err != nil {
			return err
		}
		if len(m.files) == 0 {
			continue // our own
		}
		about, _ := os.ReadFile(filepath.Join(dir, "README.md"))
		names := regexp.MustCompile(`(\d+\.\d+\.\d+) \(the npm package ([a-z0-9.-]+)`).FindSubmatch(about)
		if names == nil {
			return fmt.Errorf("%s has a licence: its README.md must say whose, as in \"5.35.0 (the npm package swagger-ui-dist\"", dir)
		}
		m.version, m.name = string(names[1]), string(names[2])
		found[dir] = m
	}
	return nil
}

// addGo adds the standard library and the runtime.
func addGo(s source, found map[string]*part) error {
	out, err := goTool(s.root, nil, "env", "GOROOT", "GOVERSION")
	if err != nil {
		return err
	}
	root, version, _ := strings.Cut(strings.TrimSpace(string(out)), "\n")
	std := &part{name: "std", version: strings.TrimPrefix(version, "go"), kind: "golang", files: map[string][]byte{}}
	found["std"] = std
	return std.collect(root, root)
}

// collect reads the licences in one folder of a part.
func (p *part) collect(root, dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		name, err := filepath.Rel(root, path)
		if err != nil {
			return err
		}
		if e.IsDir() || !licenceFile.MatchString(e.Name()) || strings.HasSuffix(e.Name(), ".go") {
			continue
		}
		if p.files[filepath.ToSlash(name)], err = os.ReadFile(path); err != nil {
			return err
		}
	}
	return nil
}

// identify finds the SPDX names of the licences.
func (p *part) identify() error {
	known := false
	for _, name := range slices.Sorted(maps.Keys(p.files)) {
		coverage := licensecheck.Scan(p.files[name])
		for _, match := range coverage.Match {
			spdx := !strings.HasPrefix(match.ID, "Google") // grants of patents have no name there
			if spdx && !match.IsURL && !slices.Contains(p.ids, match.ID) {
				p.ids = append(p.ids, match.ID)
			}
		}
		known = known || coverage.Percent >= recognised
	}
	if !known {
		return fmt.Errorf("%s %s: no licence that is known among its files %v", p.name, p.version, slices.Sorted(maps.Keys(p.files)))
	}
	return nil
}

// licences is the text that the terms of most parts ask to go with a binary.
func licences(parts []part) []byte {
	var b bytes.Buffer
	b.WriteString("Fjord contains the work of others, under these terms. Its own are in LICENSE.\n")
	// No module carries this notice, because internal/wire/livekit/lkpb declares the messages itself.
	b.WriteString("\nThe names and numbers of the messages for LiveKit's SDKs are those of github.com/livekit/protocol,\n" +
		"Copyright 2023 LiveKit, Inc., under the Apache License, Version 2.0, whose text is in LICENSE.\n")
	for _, p := range parts {
		for _, name := range slices.Sorted(maps.Keys(p.files)) {
			line := strings.Repeat("=", 80)
			fmt.Fprintf(&b, "\n%s\n%s %s: %s\n%s\n\n%s\n", line, p.name, p.version, name, line, bytes.TrimRight(p.files[name], "\n"))
		}
	}
	return b.Bytes()
}
