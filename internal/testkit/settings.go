package testkit

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/fjord-media/fjord/internal/cli/envfile"
)

// settingsFile is the name that the manual's recipes give to their file of variables.
const settingsFile = "fjord.env"

// Settings is the text of fjord.env in the terminal's folder.
func (u Terminal) Settings(t testing.TB) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(u.Dir, settingsFile))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// SaveSettings writes fjord.env in the terminal's folder.
func (u Terminal) SaveSettings(t testing.TB, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(u.Dir, settingsFile), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// Setting is a variable of that file, such as a secret that a recipe has generated.
func (u Terminal) Setting(t testing.TB, name string) (value string) {
	t.Helper()
	file, err := envfile.Parse([]byte(u.Settings(t)))
	for _, v := range file.Variables {
		if v.Name == name {
			value = v.Value
		}
	}
	if value == "" {
		t.Fatalf("%s has no %s: %v", settingsFile, name, err)
	}
	return value
}
