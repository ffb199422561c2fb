//go:build e2e

package components

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/avsync"
	"github.com/fjord-media/fjord/internal/testkit/camera"
	"github.com/fjord-media/fjord/internal/testkit/telephone"
)

// TestDocsCamera types the documented way from a camera to players, word for word.
func TestDocsCamera(t *testing.T) {
	camera.Start(t, camera.Options{Port: 8554, Sound: "aac"})
	lines := testkit.Doc(t, "docs/guides/camera.md", "Add the camera", 4)
	if _, answer := followGuide(t, lines[0], lines[1:]); strings.Contains(answer, "errors") || strings.Count(answer, `{"data":`) != 3 {
		t.Fatal(answer)
	}
	testkit.Within(t, limit, "the stream plays", func() bool {
		answer, err := http.Get("http://localhost:5002/hls/yard/index.m3u8")
		if err != nil {
			return false
		}
		_ = answer.Body.Close()
		return answer.StatusCode == http.StatusOK
	})
}

// TestDocsFiles: the documented commands make a file and play it without transcoding.
func TestDocsFiles(t *testing.T) {
	terminal := testkit.Terminal{Dir: t.TempDir()}
	original := filepath.Join(terminal.Dir, "talk.mp4")
	testkit.EncodeClip(t, "-f", "lavfi", "-i", "testsrc2=size=320x180:rate=25:duration=2", "-f", "lavfi", "-i", "sine=duration=2",
		"-c:v", "libx264", "-pix_fmt", "yuv420p", "-c:a", "aac", original)
	terminal.Run(t, strings.Join(testkit.Doc(t, "docs/guides/file.md", "Prepare the file", 2), "\n"))
	if err := os.Remove(original); err != nil {
		t.Error(err)
	}
	commands := testkit.Doc(t, "docs/guides/file.md", "Play it", 3)
	terminal.Serve(t, commands[0], "127.0.0.1:5002")
	terminal.Run(t, commands[1])
	n := &node{t: t, Fjord: testkit.Reach("http://localhost:5002")}
	v := n.viewer("talk")
	testkit.Within(t, limit, "the viewer is there", func() bool { return v.ID() != "" })
	if answer := terminal.Run(t, commands[2]); !strings.Contains(answer, `{"data":`) || strings.Contains(answer, "transcoding") {
		t.Fatal(answer)
	}
	testkit.Within(t, limit, "both play, again and again", func() bool { return v.seen("video") > 150 && v.seen("audio") > 250 })
}

// apiShell is a terminal in which the user types a guide's requests.
type apiShell struct {
	t        *testing.T
	terminal testkit.Terminal
}

// run types commands, and returns what they print. A request that fails, or draws a warning, fails the test.
func (s apiShell) run(commands ...string) string {
	s.t.Helper()
	// With &&, the terminal runs the last line in the shell that has the variables.
	out := s.terminal.Run(s.t, strings.Join(slices.Concat(commands, []string{"true && true"}), "\n"))
	if strings.Contains(out, "fjord api: ") || strings.Contains(out, "warning: ") {
		s.t.Fatalf("%q: %s", commands, out)
	}
	return out
}

// await repeats a command until it prints the text.
func (s apiShell) await(command, text string) {
	s.t.Helper()
	testkit.Within(s.t, limit, command+" prints "+text, func() bool { return strings.Contains(s.run(command), text) })
}

// followGuide starts a guide's server, and types its first requests.
func followGuide(t *testing.T, server string, requests []string) (shell apiShell, printed string) {
	t.Helper()
	testkit.NeedTools(t, "jq")
	shell = apiShell{t: t, terminal: testkit.Terminal{Dir: t.TempDir()}}
	shell.terminal.Serve(t, server, "127.0.0.1:5002")
	return shell, shell.run(requests...)
}

// publishIn has an encoder take the place of the guide's browser.
func publishIn(t *testing.T, room string) {
	t.Helper()
	n := &node{t: t, Fjord: testkit.Reach("http://localhost:5002")}
	n.publishWHIP(room, n.person(room).token, "white", "")
}

func TestDocsRecording(t *testing.T) {
	shell, printed := followGuide(t, testkit.Doc(t, "docs/reference/config.md", "Development mode", 4)[0],
		testkit.Doc(t, "docs/guides/recording.md", "Start a meeting", 1))
	if !strings.Contains(printed, "http://127.0.0.1:5002/call#") {
		t.Errorf("no invitation: %s", printed)
	}
	publishIn(t, "standup")
	shell.run(testkit.Doc(t, "docs/guides/recording.md", "Start the recording", 1)...)
	shell.await(`fjord api GET /local-recording | jq '.data.recordings[]?.files[]? | select(.size > 20000) | .name'`, "composed.mp4")
	shell.run(testkit.Doc(t, "docs/guides/recording.md", "Stop the recording", 1)...)

	download := testkit.Doc(t, "docs/guides/recording.md", "Download the files", 5)
	shell.await(download[0], `"state": "finished"`)
	shell.run(download[1:]...)
	frames := tool(t, "ffmpeg", "-i", filepath.Join(shell.terminal.Dir, "meeting.mp4"), "-map", "0:v", "-frames:v", "5", "-f", "framecrc", "-")
	if strings.Count(frames, "\n0,") != 5 {
		t.Errorf("the downloaded file has these frames: %s", frames)
	}
	shell.await(download[0], `"state": null`)
}

func TestDocsRTMP(t *testing.T) {
	shell, _ := followGuide(t, testkit.Doc(t, "docs/guides/rtmp.md", "Start a server", 1)[0],
		testkit.Doc(t, "docs/guides/rtmp.md", "Start the stream", 3))
	shell.run(testkit.Doc(t, "docs/guides/rtmp.md", "Receive it", 1)...)
	if m := avsync.Decode(t, filepath.Join(shell.terminal.Dir, "show.flv")); len(m.Frames) < 10 || m.Frames[0].Width != 1280 || len(m.Audio) < 4*avsync.AudioRate {
		t.Errorf("%d frames and %d samples", len(m.Frames), len(m.Audio))
	}
}

func TestDocsPhone(t *testing.T) {
	server := strings.Replace(testkit.Doc(t, "docs/guides/sip.md", "On your own computer", 1)[0], "192.0.2.1", "127.0.0.1", 1)
	port := testkit.FreePortText(t)
	dial := testkit.Doc(t, "docs/guides/sip.md", "Dial", 3)
	dial[1] = strings.Replace(dial[1], "sip.example.com", provider(t, "provider"), 1)
	shell, _ := followGuide(t, "FJ_SIP_DIAL_IN=true FJ_SIP_PORT="+port+" "+server, dial)
	call := testkit.Doc(t, "docs/guides/sip.md", "Follow the call and hang up", 2)
	shell.await(call[0], `"answered"`)
	shell.run(call[1])
	shell.await(call[0], `"local_hangup"`)
	for _, command := range testkit.Doc(t, "docs/guides/sip.md", "Let phones dial in", 2) {
		shell.run(strings.Replace(command, "192.0.2.0", "127.0.0.0", 1))
	}
	caller := telephone.NewCaller(t, "127.0.0.1:"+port, "+15550111", "+15550100")
	caller.Call(telephone.NewPhone(t))
	caller.Press("4711#")
	shell.await("fjord api GET /room/office", `"sip_+15550111"`)
}

func TestDocsRegisterAtAPBX(t *testing.T) {
	port, pbx := testkit.FreePortText(t), telephone.NewProvider(t)
	commands := testkit.Doc(t, "docs/guides/sip.md", "Register at a PBX", 3)
	commands[0] = strings.Replace(commands[0], "pbx.example.com", pbx.Address(), 1)
	// A media address on loopback is no default for SIP.
	shell, _ := recommendedServer(t, testkit.Block(t, "docs/guides/sip.md", "Turn phone calls on", "env"), "FJ_SIP_IP=127.0.0.1", "FJ_SIP_PORT="+port)
	shell.run(commands[:2]...)
	if contact := pbx.Expect("REGISTER").Header("Contact"); !strings.Contains(contact, "sip:700@127.0.0.1:"+port) {
		t.Fatalf("the extension has registered as %s", contact)
	}
	telephone.NewCaller(t, "127.0.0.1:"+port, "201", "700").Call(telephone.NewPhone(t))
	shell.await(commands[2], `"sip_201"`)
}
