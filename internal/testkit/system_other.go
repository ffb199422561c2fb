//go:build !linux

package testkit

import (
	"errors"
	"os"
	"syscall"
	"testing"
)

var errNoNamespaces = errors.New("network namespaces need Linux")

// SignalOnExit returns default attributes: only Linux signals a child process when its parent ends.
func SignalOnExit(syscall.Signal) *syscall.SysProcAttr { return &syscall.SysProcAttr{} }

func (h *Host) switched(func() error) error { return errNoNamespaces }

func packetSocket(t testing.TB, _ *Host) *os.File {
	t.Helper()
	t.Fatal(errNoNamespaces)
	return nil
}
