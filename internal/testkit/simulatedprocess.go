package testkit

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/base/logx/logtest"
	"github.com/fjord-media/fjord/internal/base/machine"
	"github.com/fjord-media/fjord/internal/testkit/simnet"
)

// Program runs the command fjord in the test's process, and returns its exit code.
type Program func(Invocation) int

// Invocation is what the operating system would give to a Program.
type Invocation struct {
	Args   []string
	Env    []string
	Dir    string
	Output io.Writer
	// Terminated ends with the first SIGTERM, and Forced with the second or with SIGKILL.
	// Both carry the machine.
	Terminated, Forced context.Context
	// OnExit registers a function that releases what the kernel would. It runs while all goroutines are blocked.
	OnExit func(func() error)
	// Mount gives the syncs in a folder the latency of the host's disk.
	Mount func(folder string)
}

// simulatedProcess is a Program on a simulated host. A kill cannot stop its goroutines. It closes
// their sockets and their output instead, and lets them shut down without effect on others.
type simulatedProcess struct {
	sockets          *simnet.Process
	terminate, force context.CancelFunc
	exited           chan struct{}
	output           logtest.Buffer

	mu         sync.Mutex
	onExit     []func() error
	terminated bool
	ended      bool
	code       int
	lastOutput string
}

func startSimulated(t testing.TB, c Command, exited chan struct{}) *simulatedProcess {
	t.Helper()
	if c.Path != Binary(t) {
		needReal(t, c.Path)
	}
	if c.Host == nil {
		c.Host = ThisMachine()
	}
	if c.Dir == "" {
		c.Dir = t.TempDir()
	}
	p := &simulatedProcess{sockets: c.Host.Simulated.NewProcess(), exited: exited}
	in := Invocation{Args: c.Args, Env: c.Env, Dir: c.Dir, Output: &p.output, OnExit: func(f func() error) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.onExit = append(p.onExit, f)
	}}
	in.Mount = func(folder string) { c.Host.Simulated.Mount(t, folder) }
	in.Forced, p.force = context.WithCancel(machine.With(context.Background(), p.sockets))
	in.Terminated, p.terminate = context.WithCancel(in.Forced)
	program, returned := simulation.Load().program, make(chan struct{})
	time.AfterFunc(0, func() { // a panic ends the test, as it would end the server
		defer close(returned)
		if err := p.exit(program(in)); err != nil && !errors.Is(err, os.ErrProcessDone) {
			t.Error(err)
		}
	})
	t.Cleanup(func() { <-returned })
	return p
}

func (p *simulatedProcess) end(code int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ended {
		return
	}
	p.ended, p.code, p.lastOutput = true, code, p.output.String()
	p.sockets.Kill()
	p.force()
	close(p.exited)
}

func (p *simulatedProcess) signal(sig os.Signal) error {
	switch sig {
	case syscall.SIGTERM, syscall.SIGINT:
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.terminated {
			p.force()
		}
		p.terminated = true
		p.terminate()
		return nil
	case syscall.SIGKILL:
		return p.exit(-1)
	default:
		return fmt.Errorf("a simulated process cannot take the signal %q: instead of SIGSTOP, use Cluster.Freeze of spanlab", sig)
	}
}

func (p *simulatedProcess) exit(code int) error {
	time.Sleep(time.Nanosecond) // time advances only when all other goroutines are blocked, so no commit is half written
	p.mu.Lock()
	ended, hooks := p.ended, p.onExit
	p.mu.Unlock()
	if ended {
		return os.ErrProcessDone
	}
	for _, f := range hooks {
		if err := f(); err != nil {
			return err
		}
	}
	p.end(code)
	return nil
}

func (p *simulatedProcess) log() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ended {
		return p.lastOutput
	}
	return p.output.String()
}

func (p *simulatedProcess) exitCode() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.code
}
