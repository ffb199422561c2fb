package testkit

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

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

// ServeRecommended starts a server with the settings of fjord init, and with the lines that a guide
// adds to them. The returned terminal has all those settings, as root's has on a real server.
// The server is on loopback, and expects a proxy, so that it needs no certificate.
func (u Terminal) ServeRecommended(t testing.TB, added ...string) (Terminal, *Fjord) {
	t.Helper()
	u.Dir = t.TempDir()
	u.Run(t, "fjord init --env-file="+settingsFile+" --https=proxy call.example.com")

	mediaPort := FreePortText(t) // a server of another suite may have 50000
	local := []string{
		u.Settings(t), "FJ_HOST=127.0.0.1:" + u.Setting(t, "FJ_PORT"), "FJ_WEBRTC_TURN_IP=127.0.0.1",
		"FJ_RESOURCES_BASE_PATH=" + filepath.Join(u.Dir, "resources"), "FJ_WEBRTC_TURN_PORT_RANGE=" + mediaPort + "-" + mediaPort,
	}
	u.SaveSettings(t, strings.Join(slices.Concat(local, added), "\n")+"\n")

	file, err := envfile.Parse([]byte(u.Settings(t)))
	if err != nil {
		t.Fatal(err)
	}
	u.Env = slices.Clone(u.Env)
	for _, v := range file.Variables {
		u.Env = append(u.Env, v.Name+"="+v.Value)
	}

	address := "127.0.0.1:" + u.Setting(t, "FJ_PORT")
	server := ReachFrom(u.Host, "http://"+address, u.Serve(t, "fjord", address)).As(u.Setting(t, "FJ_SERVER_API_TOKEN"))
	Within(t, 10*time.Second, "the server is ready", server.Ready)
	return u, server
}
