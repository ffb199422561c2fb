package main

import (
	"bytes"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/moby/buildkit/frontend/dockerfile/instructions"
	"github.com/moby/buildkit/frontend/dockerfile/parser"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// platform is what the image for one architecture is made of.
type platform struct {
	binary
	texts map[string][]byte
}

// writeImage makes the image of the Dockerfile without a container engine: its
// stage `base`, and on it the program, its licences and the authorities that
// webhooks over HTTPS trust. The file is an OCI layout with all architectures
// for registries, which `docker load` takes too, also where it knows no OCI.
func writeImage(s source, platforms []platform, out string) error {
	dir, err := os.MkdirTemp("", "fjord-image-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	index := mutate.IndexMediaType(empty.Index, types.DockerManifestList)
	var manifest tarball.Manifest // of docker load
	for _, p := range platforms {
		image, err := newImage(s, p)
		if err != nil {
			return err
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{
			Add: image, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: p.arch}},
		})
		described, err := describe(image, "fjord:"+tag(s)+"-"+p.arch)
		if err != nil {
			return err
		}
		manifest = append(manifest, described)
	}
	at, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	name := layout.WithAnnotations(map[string]string{
		"org.opencontainers.image.ref.name": tag(s), "io.containerd.image.name": "docker.io/library/fjord:" + tag(s),
	})
	if err := at.AppendIndex(index, name); err != nil {
		return err
	}
	text, err := json.Marshal(manifest)
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "manifest.json"), text, 0o644); err != nil {
		return err
	}
	return packImage(s, dir, filepath.Join(out, "fjord_"+s.plain()+"_image.tar"))
}

// tag is the version as a tag may be written.
func tag(s source) string { return strings.ReplaceAll(s.plain(), "+", "-") }

func describe(image v1.Image, name string) (d tarball.Descriptor, err error) {
	blob := func(h v1.Hash) string { return "blobs/" + h.Algorithm + "/" + h.Hex }
	config, err := image.ConfigName()
	if err != nil {
		return d, err
	}
	layers, err := image.Layers()
	if err != nil {
		return d, err
	}
	d = tarball.Descriptor{Config: blob(config), RepoTags: []string{name}}
	for _, l := range layers {
		digest, err := l.Digest()
		if err != nil {
			return d, err
		}
		d.Layers = append(d.Layers, blob(digest))
	}
	return d, nil
}

// packImage puts a folder into a tar file in the order of the names.
func packImage(s source, dir, to string) error {
	var entries []entry
	err := filepath.WalkDir(dir, func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == dir {
			return err
		}
		rel, err := filepath.Rel(dir, name)
		if err != nil {
			return err
		}
		if d.IsDir() {
			entries = append(entries, entry{name: filepath.ToSlash(rel) + "/", mode: 0o755})
			return nil
		}
		data, err := os.ReadFile(name)
		entries = append(entries, entry{name: filepath.ToSlash(rel), content: data, mode: 0o644})
		return err
	})
	if err != nil {
		return err
	}
	f, err := os.Create(to)
	if err != nil {
		return err
	}
	return errors.Join(writeTar(f, entries, s.time), f.Close())
}

// newImage follows the Dockerfile.
func newImage(s source, p platform) (v1.Image, error) {
	program, err := os.ReadFile(p.path)
	if err != nil {
		return nil, err
	}
	config := v1.ConfigFile{OS: "linux", Architecture: p.arch, Created: v1.Time{Time: s.time}}
	content := contents{}
	if err := followDockerfile(s.root, &config.Config, content); err != nil {
		return nil, fmt.Errorf("Dockerfile: %w", err)
	}
	config.Config.Env = append(config.Config.Env, "FJORD_DEFAULT_GIT_COMMIT="+s.commit)
	config.Config.Labels = map[string]string{
		"org.opencontainers.image.version": s.version, "org.opencontainers.image.licenses": licenceExpression,
		"org.opencontainers.image.source": "https://github.com/fjord-media/fjord",
	}
	content.add("fjord", program, 0o755, 0)
	content.add("LICENSE", p.texts["LICENSE"], 0o644, 0)
	content.add("THIRD_PARTY_LICENSES", p.texts["THIRD_PARTY_LICENSES"], 0o644, 0)
	content.add("ca-certificates.crt", authorities(), 0o644, 0)

	var layer bytes.Buffer
	if err := writeTar(&layer, content.sorted(), s.time); err != nil {
		return nil, err
	}
	l, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(layer.Bytes())), nil })
	if err != nil {
		return nil, err
	}
	image, err := mutate.ConfigFile(empty.Image, &config)
	if err != nil {
		return nil, err
	}
	return mutate.Append(image, mutate.Addendum{Layer: l, History: v1.History{Created: v1.Time{Time: s.time}, CreatedBy: "make release"}})
}

// authorities are Mozilla's, at the version that go.mod names: the machine's own
// would make the image depend on it.
func authorities() []byte {
	var b bytes.Buffer
	for root := range bundle.Roots() {
		_ = pem.Encode(&b, &pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})
	}
	return b.Bytes()
}

// contents are the files of the image by name.
type contents map[string]entry

func (c contents) add(name string, data []byte, mode int64, owner int) {
	c[name] = entry{name: name, content: data, mode: mode, owner: owner}
}

// sorted has each folder before what is in it.
func (c contents) sorted() []entry {
	list := make([]entry, 0, len(c))
	for _, e := range c {
		list = append(list, e)
	}
	slices.SortFunc(list, func(a, b entry) int { return strings.Compare(a.name, b.name) })
	return list
}

// followDockerfile carries out the stage `base`. What it does not know is an
// error, so that the two images stay the same.
func followDockerfile(root string, config *v1.Config, content contents) error {
	f, err := os.Open(filepath.Join(root, "Dockerfile"))
	if err != nil {
		return err
	}
	defer f.Close()
	parsed, err := parser.Parse(f)
	if err != nil {
		return err
	}
	stages, _, err := instructions.Parse(parsed.AST, nil)
	if err != nil {
		return err
	}
	at := slices.IndexFunc(stages, func(s instructions.Stage) bool { return s.Name == "base" && s.BaseName == "scratch" })
	if at < 0 {
		return errors.New("no stage `base` on scratch")
	}
	for _, command := range stages[at].Commands {
		if err := follow(root, command, config, content); err != nil {
			return err
		}
	}
	return nil
}

func follow(root string, command instructions.Command, config *v1.Config, content contents) error {
	switch c := command.(type) {
	case *instructions.EnvCommand:
		for _, pair := range c.Env {
			config.Env = append(config.Env, pair.Key+"="+pair.Value)
		}
	case *instructions.WorkdirCommand:
		config.WorkingDir = c.Path
	case *instructions.UserCommand:
		config.User = c.User
	case *instructions.ExposeCommand:
		config.ExposedPorts = map[string]struct{}{}
		for _, port := range c.Ports {
			if !strings.Contains(port, "/") {
				port += "/tcp"
			}
			config.ExposedPorts[port] = struct{}{}
		}
	case *instructions.HealthCheckCommand:
		config.Healthcheck = &v1.HealthConfig{
			Test: c.Health.Test, Interval: c.Health.Interval, Timeout: c.Health.Timeout, StartPeriod: c.Health.StartPeriod, Retries: c.Health.Retries,
		}
	case *instructions.EntrypointCommand:
		config.Entrypoint = c.CmdLine
	case *instructions.CmdCommand:
		config.Cmd = c.CmdLine
	case *instructions.CopyCommand:
		return copyFiles(root, c, content)
	default:
		return fmt.Errorf("%s is not supported in the stage `base`", command.Name())
	}
	return nil
}

// copyFiles is COPY [--chown=N:N] FOLDER /TO.
func copyFiles(root string, c *instructions.CopyCommand, content contents) error {
	owner := 0
	if user, group, ok := strings.Cut(c.Chown, ":"); c.Chown != "" {
		var err error
		if owner, err = strconv.Atoi(user); err != nil || !ok || user != group {
			return fmt.Errorf("COPY --chown=%s: write one number twice, N:N", c.Chown)
		}
	}
	if len(c.SourcePaths) != 1 || c.From != "" {
		return fmt.Errorf("%s: only one folder of the source is supported", c)
	}
	from := filepath.Join(root, c.SourcePaths[0])
	return filepath.WalkDir(from, func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(from, name)
		if err != nil {
			return err
		}
		to := strings.TrimPrefix(path.Join(c.DestPath, filepath.ToSlash(rel)), "/")
		if d.IsDir() {
			content.add(to+"/", nil, 0o755, owner)
			return nil
		}
		data, err := os.ReadFile(name)
		content.add(to, data, 0o644, owner)
		return err
	})
}
