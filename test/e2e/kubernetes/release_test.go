//go:build e2e

// Package kubernetes tests the Helm chart with the helm program: on a real API server, and by
// running its pods in network namespaces.
package kubernetes

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/fjord-media/fjord/internal/testkit"
)

// secrets are those of a release without a cluster secret.
const secrets = "apiToken: " + apiToken + "\ncookie: the-cookie-of-this-test\nkeyBase: the-key-of-this-test\n"

const apiToken = "the-token-of-this-test"

// tool finds a program that scripts/deps.sh installs for a make target, or one on the PATH.
func tool(t *testing.T, name, target string) string {
	t.Helper()
	for _, dir := range []string{"helm", "kubernetes"} {
		if path, err := exec.LookPath(filepath.Join(testkit.Cache(t), "tools", dir, "bin", name)); err == nil {
			return path
		}
	}
	path, err := exec.LookPath(name)
	if err != nil {
		testkit.Lacks(t, name+" (with micromamba, make "+target+" gets it from conda-forge)")
	}
	return path
}

func chart(t *testing.T) string { return filepath.Join(testkit.Root(t), "deploy", "fjord") }

func tempFile(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// render returns the manifests of the release "fjord".
func render(t *testing.T, namespace, values string) string {
	t.Helper()
	var problems strings.Builder
	helm := exec.Command(tool(t, "helm", "deps"), "template", "fjord", chart(t), "-n", namespace, "-f", tempFile(t, values))
	helm.Env, helm.Stderr = []string{"HOME=" + t.TempDir()}, &problems
	out, err := helm.Output()
	if err != nil {
		t.Fatalf("helm template: %v\n%s", err, &problems)
	}
	return string(out)
}

// object has the fields of all kinds that the tests read.
type object struct {
	Kind     string
	Metadata struct{ Name string }
	Items    []object
	Data     map[string]string
	Spec     struct {
		Replicas    int
		ServiceName string
		Template    struct{ Spec podSpec }

		VolumeClaimTemplates []struct{ Metadata struct{ Name string } }

		Selector                 map[string]any
		PublishNotReadyAddresses bool
		Ports                    []struct {
			Name, TargetPort string
			Port             int
		}

		TLS   []struct{ SecretName string }
		Rules []struct {
			Host string
			HTTP struct {
				Paths []struct {
					Backend struct {
						Service struct {
							Name string
							Port struct{ Name string }
						}
					}
				}
			}
		}
	}
}

type podSpec struct {
	HostNetwork     bool
	SecurityContext struct {
		RunAsUser, RunAsGroup int
		Sysctls               []struct{ Name, Value string }
	}
	Volumes []struct {
		Name      string
		Secret    *struct{ SecretName string }
		ConfigMap *struct{ Name string }
	}
	Containers []container
}

type container struct {
	Image   string
	EnvFrom []struct{ SecretRef struct{ Name string } }
	Env     []struct {
		Name, Value string
		ValueFrom   struct {
			FieldRef     *struct{ FieldPath string }
			SecretKeyRef *struct{ Name, Key string }
		}
	}
	Ports []struct {
		Name, Protocol          string
		ContainerPort, HostPort int
	}
	VolumeMounts                  []struct{ Name, MountPath, SubPathExpr string }
	LivenessProbe, ReadinessProbe probe
}

type probe struct {
	HTTPGet struct{ Path, Port, Scheme string }
}

// parse returns objects by kind and name, such as "Service/fjord".
func parse(t *testing.T, manifests string) map[string]object {
	t.Helper()
	objects := map[string]object{}
	for decoder := yaml.NewDecoder(strings.NewReader(manifests)); ; {
		var document any
		err := decoder.Decode(&document)
		if errors.Is(err, io.EOF) {
			return objects
		}
		var o object
		text, jsonErr := json.Marshal(document)
		if err := errors.Join(err, jsonErr, json.Unmarshal(text, &o)); err != nil {
			t.Fatalf("%v\n%s", err, manifests)
		}
		for _, o := range append(o.Items, o) {
			objects[o.Kind+"/"+o.Metadata.Name] = o
		}
	}
}
