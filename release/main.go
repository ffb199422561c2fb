// Command release makes what a release consists of: static binaries in archives,
// Debian packages, a container image, npm packages, checksums, a list of components (SBOM) and
// the licences of all of them. `make release` runs it; see docs/develop/release.md.
//
// It is a module of its own, outside of the workspace, so that its libraries have
// no say in which versions the server is built with.
package main

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	root := flag.String("root", "..", "source: a clone or an unpacked source archive")
	out := flag.String("out", "../dist", "folder to write to; it is emptied")
	version := flag.String("version", "", "version (default: the source's)")
	targets := flag.String("targets", "linux/amd64 linux/arm64 darwin/amd64 darwin/arm64", "systems to build for")
	flag.Parse()
	if err := release(*root, *out, *version, strings.Fields(*targets)); err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

func release(root, out, version string, targets []string) error {
	root, err := filepath.Abs(root)
	if err != nil {
		return err
	}
	if err := checkGo(root); err != nil {
		return err
	}
	s, err := readSource(root, version)
	if err != nil {
		return err
	}
	if err := os.RemoveAll(out); err != nil {
		return err
	}
	if err := os.MkdirAll(out, 0o755); err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "fjord-release-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)

	parts, err := linked(s, targets)
	if err != nil {
		return err
	}
	texts, err := companions(s, parts, work)
	if err != nil {
		return err
	}
	var images []platform
	for _, target := range targets {
		b, err := build(s, target, work)
		if err != nil {
			return err
		}
		if err := writeArchive(s, b, texts, out); err != nil {
			return err
		}
		if b.system != "linux" {
			continue
		}
		if err := writeDebian(s, b, texts, out); err != nil {
			return err
		}
		images = append(images, platform{b, texts})
	}
	if len(images) > 0 {
		if err := writeImage(s, images, out); err != nil {
			return fmt.Errorf("image: %w", err)
		}
	}
	if err := writeNPM(s, out); err != nil {
		return err
	}
	if err := writeSBOM(s, parts, out); err != nil {
		return err
	}
	return writeSums(out)
}

// writeSums writes SHA256SUMS as sha256sum does, and lists the files.
func writeSums(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var sums []string
	for _, e := range entries {
		data, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			return err
		}
		sums = append(sums, fmt.Sprintf("%x  %s\n", sha256.Sum256(data), e.Name()))
		fmt.Printf("%8.1f MB  %s\n", float64(len(data))/1e6, e.Name())
	}
	slices.SortFunc(sums, func(a, b string) int { return strings.Compare(a[66:], b[66:]) })
	return os.WriteFile(filepath.Join(dir, "SHA256SUMS"), []byte(strings.Join(sums, "")), 0o644)
}
