package main

import (
	"context"
	"os"
	"os/exec"
	"syscall"

	"github.com/fjord-media/fjord/internal/base/run"
)

// watchdog runs a command, and ends its process group when descriptor 3 reaches the end of its
// input. The kernel closes the other end if the runner is killed, so no test outlives the runner.
// SIGINT lets the go command remove its temporary files.
const watchdog = `{ trap '' INT HUP; read -r _ <&3; kill -INT 0; sleep 5; kill -KILL 0; } >/dev/null 2>&1 &
exec "$@" 3<&-`

// stopped says whether the run has reached its time limit or received a signal.
func (n runner) stopped() bool {
	select {
	case <-n.stop:
		return true
	default:
		return false
	}
}

// launch starts a command, and returns the function that waits for it. If the run can be stopped,
// that ends the command and all that it started.
func (n runner) launch(cmd *exec.Cmd) (wait func() error, err error) {
	if n.stop == nil {
		return cmd.Wait, cmd.Start()
	}
	watched, alive, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer watched.Close()
	wrap(cmd, "/bin/sh", "-c", watchdog, "sh")
	cmd.ExtraFiles, cmd.SysProcAttr = []*os.File{watched}, &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		alive.Close()
		return nil, err
	}
	ended := make(chan struct{})
	run.NewGroup(context.Background(), "suites", nil).Go("stop", func(context.Context) error {
		select {
		case <-n.stop:
		case <-ended:
		}
		return alive.Close()
	})
	return func() error {
		defer close(ended)
		return cmd.Wait()
	}, nil
}

// execute runs a command until it ends or the run is stopped.
func (n runner) execute(cmd *exec.Cmd) error {
	wait, err := n.launch(cmd)
	if err != nil {
		return err
	}
	return wait()
}

// wrap makes a command the last arguments of another one, whose path must be absolute.
func wrap(cmd *exec.Cmd, wrapper ...string) {
	cmd.Path, cmd.Args = wrapper[0], append(wrapper, cmd.Args...)
}
