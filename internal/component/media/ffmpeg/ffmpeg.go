// Package ffmpeg runs the optional ffmpeg program for components.
package ffmpeg

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
)

// maxLog bounds the part of ffmpeg's log that an error quotes, in bytes.
const maxLog = 1000

// Process is an ffmpeg that has not been started yet. The caller connects its pipes.
type Process struct {
	*exec.Cmd
	log head
}

// Command prepares a process, which is killed when ctx ends.
func Command(ctx context.Context, program string, args ...string) *Process {
	p := &Process{Cmd: exec.CommandContext(ctx, program, append([]string{"-nostdin", "-loglevel", "error"}, args...)...)}
	p.Env, p.Stderr = environment(os.Environ()), &p.log
	return p
}

// Wait is exec.Cmd.Wait with the beginning of ffmpeg's log in the error.
func (p *Process) Wait() error {
	if err := p.Cmd.Wait(); err != nil {
		return fmt.Errorf("ffmpeg: %w: %s", err, strings.TrimSpace(string(p.log)))
	}
	return nil
}

// Complaint is the first error that a process has logged, or "". Call it after Wait.
func (p *Process) Complaint() string {
	line, _, _ := strings.Cut(string(p.log), "\n")
	if _, message, named := strings.Cut(line, "] "); named { // after a module and its address
		return message
	}
	return line
}

// environment keeps the variables that a program needs to start. ffmpeg decodes what guests
// send, so it must not inherit the node's secrets.
func environment(all []string) []string {
	kept := []string{} // nil would inherit everything
	for _, variable := range all {
		switch name, _, _ := strings.Cut(variable, "="); name {
		case "PATH", "LD_LIBRARY_PATH", "DYLD_LIBRARY_PATH", "HOME", "TMPDIR":
			kept = append(kept, variable)
		}
	}
	return kept
}

// head keeps the first maxLog bytes.
type head []byte

func (h *head) Write(b []byte) (int, error) {
	*h = append(*h, b[:min(len(b), maxLog-len(*h))]...)
	return len(b), nil
}
