package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
)

// writeNPM builds the browser packages and packs them as npm does, but to the same bytes with any
// version of it.
func writeNPM(s source, out string) error {
	build := exec.Command(filepath.Join(s.root, "scripts", "client.sh"))
	if text, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("browser packages: %w\n%s", err, text)
	}
	for name, folder := range map[string]string{"client": "client", "react": "client/react"} {
		entries, err := npmEntries(s, filepath.Join(s.root, folder))
		if err != nil {
			return err
		}
		if err := writeTarGz(filepath.Join(out, "fjord-media-"+name+"-"+s.semver()+".tgz"), entries, s.time); err != nil {
			return err
		}
	}
	return nil
}

func npmEntries(s source, folder string) ([]entry, error) {
	licence, err := os.ReadFile(filepath.Join(s.root, "LICENSE"))
	if err != nil {
		return nil, err
	}
	built, err := os.ReadDir(filepath.Join(folder, "dist"))
	if err != nil {
		return nil, err
	}
	names := []string{"package.json", "README.md"}
	for _, file := range built {
		names = append(names, "dist/"+file.Name())
	}
	entries := []entry{{name: "package/LICENSE", content: licence, mode: 0o644}}
	for _, name := range names {
		content, err := os.ReadFile(filepath.Join(folder, name))
		if err != nil {
			return nil, err
		}
		if name == "package.json" { // its own version, and that of the client it goes with
			content = bytes.ReplaceAll(content, []byte(`"0.0.0"`), []byte(`"`+s.semver()+`"`))
		}
		entries = append(entries, entry{name: "package/" + name, content: content, mode: 0o644})
	}
	return entries, nil
}

// semver is the version as npm wants it. One without a number is a pre-release of 0.0.0.
func (s source) semver() string {
	if regexp.MustCompile(`^\d+\.\d+\.\d+`).MatchString(s.plain()) {
		return s.ordered()
	}
	return "0.0.0-g" + s.commit
}
