package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"

	"github.com/fjord-media/fjord/internal/run"
)

// running is a started suite.
type running struct {
	name  string
	suite suite
	part  part
	cmd   *exec.Cmd
	json  io.ReadCloser
	began time.Time
	ended time.Time // zero: not known
	err   error     // it could not be started
}

// start runs go test. Its events go through a file for a suite that runs
// beside others (nobody reads them until later), else through a pipe.
func start(name string, s suite, p part) *running {
	r := &running{name: name, suite: s, part: p, began: time.Now()}
	if r.cmd, r.err = s.command(p); r.err != nil {
		return r
	}
	if !s.waits() {
		r.json, r.err = r.cmd.StdoutPipe()
	} else {
		r.json, r.err = r.toFile()
	}
	if r.err == nil {
		r.err = r.cmd.Start()
	}
	return r
}

// events are go test's, until it ends. They are read in the background, so that
// the report can tell what goes on while nothing arrives.
func (r *running) events() <-chan event {
	c := make(chan event)
	run.NewGroup(context.Background(), "suites", nil).Go("read "+r.name, func(context.Context) error {
		defer close(c)
		for lines := bufio.NewReader(r.json); ; {
			text, err := lines.ReadBytes('\n')
			var e event
			if len(text) > 0 && json.Unmarshal(text, &e) == nil {
				c <- e
			}
			if err != nil {
				return nil // the end of go test says whether that was right
			}
		}
	})
	return c
}

func (r *running) toFile() (io.ReadCloser, error) {
	f, err := os.CreateTemp("", "fjord-suite-*.json")
	if err != nil {
		return nil, err
	}
	r.cmd.Stdout = f
	return &waitedFile{name: f.Name(), run: r}, nil
}

// waitedFile reads a file once the command that writes it has ended.
type waitedFile struct {
	name string
	run  *running
	f    *os.File
}

func (w *waitedFile) Read(p []byte) (int, error) {
	if w.f == nil {
		w.run.err = w.run.cmd.Wait()
		f, err := os.Open(w.name)
		if err != nil {
			return 0, fmt.Errorf("read the output of %s: %w", w.run.name, err)
		}
		w.f = f
		if info, err := f.Stat(); err == nil {
			w.run.ended = info.ModTime() // of the last line
		}
	}
	return w.f.Read(p)
}

func (w *waitedFile) Close() error {
	if w.f != nil {
		_ = w.f.Close()
	}
	return os.Remove(w.name)
}

// wait returns how go test ended.
func (r *running) wait() error {
	if r.cmd.ProcessState != nil || r.err != nil {
		return r.err
	}
	err := r.cmd.Wait()
	r.ended = time.Now()
	return err
}

// took is how long the suite ran.
func (r *running) took() time.Duration {
	if r.ended.IsZero() {
		return time.Since(r.began)
	}
	return r.ended.Sub(r.began)
}

// times is the suite's wall-clock time and the CPU time of all that it started and waited for.
func (r *running) times() string {
	text := r.name + " " + r.took().Round(time.Second).String()
	if r.cmd == nil || r.cmd.ProcessState == nil {
		return text
	}
	cpu := r.cmd.ProcessState.UserTime() + r.cmd.ProcessState.SystemTime()
	return fmt.Sprintf("%s (CPU %s)", text, cpu.Round(time.Second))
}
