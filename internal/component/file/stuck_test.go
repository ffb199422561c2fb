package file

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
	"github.com/fjord-media/fjord/internal/testkit"
	"github.com/fjord-media/fjord/internal/testkit/seatlab"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

func TestFileContinuesAfterAStuckTranscoder(t *testing.T) {
	data := seed(t, "seed.mp4")
	file := io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data)))
	plan, err := newPlan(file, request{path: "a"})
	if err != nil {
		t.Fatal(err)
	}
	seat := seatlab.NewRoom(t).NewSource("file").Seat
	p, err := newPlayer(seat, plan, component.NewProblems(seat))
	if err != nil {
		t.Fatal(err)
	}
	var starts []time.Duration
	var reached time.Duration
	_, err = p.play(t.Context(), func(from time.Duration, out sink) error {
		starts = append(starts, from)
		take := out.frame
		out.frame = func(f frame) error {
			if len(starts) == 1 && p.played > 0 {
				reached = p.played
				return ffmpeg.ErrStuck
			}
			return take(f)
		}
		return interleave(file, plan.chosen(), out.from(from))
	})
	if err != nil || len(starts) != 2 || starts[1] != reached {
		t.Errorf("the runs start at %v, and the first has reached %s: %v", starts, reached, err)
	}
}

//fjord:soak waits for the timeout in real time
func TestStoppedFFmpegIsReplaced(t *testing.T) {
	testkit.NeedTools(t, "ffmpeg")
	folder := t.TempDir()
	program := filepath.Join(folder, "ffmpeg")
	prepare := exec.Command("sh", "-ec", `ffmpeg -loglevel error -f lavfi -i testsrc2=s=160x120:r=10:d=60 -c:v mpeg4 a.mkv
		printf '#!/bin/sh\necho $$ "$@" > "$0.run"\nexec ffmpeg "$@"\n' > ffmpeg; chmod +x ffmpeg`)
	prepare.Dir = folder
	if out, err := prepare.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	room := seatlab.NewRoom(t)
	file := room.Start("file", Kind{Folder: folder, Transcoders: ffmpeg.NewTranscoders(program, 1)}, component.Options{"filePath": "a.mkv"})
	latest := func() string {
		text, _ := os.ReadFile(program + ".run")
		return string(text)
	}
	time.Sleep(5 * time.Second) // the part of the file that plays first
	pid, err := strconv.Atoi(strings.SplitN(latest(), " ", 2)[0])
	if err != nil || syscall.Kill(pid, syscall.SIGSTOP) != nil {
		t.Fatalf("ffmpeg does not run: %q", latest())
	}
	wait.For(t, "another process continues", func() bool { return strings.Contains(latest(), " -ss ") })
	wait.For(t, "the problem is over", func() bool { return !strings.Contains(fmt.Sprint(file.Property("problem")), "ffmpeg") })
}
