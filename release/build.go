package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/version"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
)

// binary is the server for one system.
type binary struct {
	system, arch string
	path         string
}

// goTool runs the go command in the server's module, whose go.work counts.
func goTool(root string, env []string, args ...string) ([]byte, error) {
	cmd := exec.Command("go", args...)
	cmd.Dir, cmd.Stderr = root, os.Stderr
	cmd.Env = append(append(os.Environ(), "GOWORK=", "GOFLAGS=", "CGO_ENABLED=0"), env...)
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("go %s: %w", args[0], err)
	}
	return out, err
}

// checkGo refuses a Go older than the toolchain line of go.mod: the first
// release without known vulnerabilities in what the server uses of it.
func checkGo(root string) error {
	out, err := goTool(root, nil, "mod", "edit", "-json")
	if err != nil {
		return err
	}
	var module struct{ Toolchain string }
	if err := json.Unmarshal(out, &module); err != nil {
		return fmt.Errorf("go mod edit -json: %w", err)
	}
	if out, err = goTool(root, nil, "env", "GOVERSION"); err != nil {
		return err
	}
	if v := strings.TrimSpace(string(out)); version.Compare(v, module.Toolchain) < 0 {
		return fmt.Errorf("releases are built with %s or later; this is %s", module.Toolchain, v)
	}
	return nil
}

// build makes the static binary for a target such as linux/arm64. The same
// source gives the same bytes in any folder: no paths, no state of a clone.
func build(s source, target, work string) (binary, error) {
	system, arch, ok := strings.Cut(target, "/")
	if !ok {
		return binary{}, fmt.Errorf("%q is no target such as linux/amd64", target)
	}
	b := binary{system, arch, filepath.Join(work, system+"-"+arch)}
	if _, err := os.Stat(b.path); err == nil {
		return b, nil // this machine's, which has printed the manual
	}
	overlay, err := withoutArchived(s, work)
	if err != nil {
		return b, err
	}
	fmt.Println("building", target)
	_, err = goTool(s.root, []string{"GOOS=" + system, "GOARCH=" + arch, "GOAMD64=v1", "GOARM64=v8.0"},
		"build", "-trimpath", "-gcflags=all=-dwarf=false", "-buildvcs=false", "-overlay", overlay, "-tags", "nomsgpack",
		"-ldflags", "-s -w -buildid= -X main.version="+s.version, "-o", b.path, "./cmd/fjord")
	return b, err
}

// withoutArchived writes an overlay for the go command in which archived.txt is
// empty: the program contains it, and git fills it in for source archives only.
func withoutArchived(s source, work string) (string, error) {
	nothing, overlay := filepath.Join(work, "archived.txt"), filepath.Join(work, "overlay.json")
	text, err := json.Marshal(map[string]any{"Replace": map[string]string{filepath.Join(s.root, "cmd", "fjord", "archived.txt"): nothing}})
	if err != nil {
		return "", err
	}
	return overlay, errors.Join(os.WriteFile(nothing, nil, 0o644), os.WriteFile(overlay, text, 0o644))
}

// companions are the files that go with the program, by their names in the archives.
func companions(s source, parts []part, work string) (map[string][]byte, error) {
	b, err := build(s, runtime.GOOS+"/"+runtime.GOARCH, work)
	if err != nil {
		return nil, err
	}
	files, err := manual(s)
	if err != nil {
		return nil, err
	}
	files["THIRD_PARTY_LICENSES"] = licences(parts)
	for name, args := range map[string][]string{
		"fjord.1":                {"man"},
		"completions/fjord.bash": {"completion", "bash"},
		"completions/_fjord":     {"completion", "zsh"},
		"completions/fjord.fish": {"completion", "fish"},
	} {
		var out bytes.Buffer
		cmd := exec.Command(b.path, args...)
		cmd.Stdout, cmd.Stderr = &out, os.Stderr
		if err := cmd.Run(); err != nil {
			return nil, fmt.Errorf("fjord %s: %w", args[0], err)
		}
		files[name] = out.Bytes()
	}
	for name, path := range map[string]string{
		"LICENSE":                    "LICENSE",
		"systemd/fjord.service":      "release/systemd/fjord.service",
		"systemd/fjord-epmd.service": "release/systemd/fjord-epmd.service",
		"systemd/fjord.env":          "release/systemd/fjord.env",
	} {
		if files[name], err = os.ReadFile(filepath.Join(s.root, path)); err != nil {
			return nil, err
		}
	}
	return files, nil
}
