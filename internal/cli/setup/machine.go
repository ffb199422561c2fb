package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/fjord-media/fjord/internal/base/textfile"
	"github.com/fjord-media/fjord/internal/config"
)

// Machine is what a plan depends on besides the request.
type Machine struct {
	// PortTaken reports whether another program listens on a TCP port.
	PortTaken func(port int) bool
	// FjordHas reports whether that program is Fjord, and so no reverse proxy. It may be nil.
	FjordHas func(port int) bool
	// LowPorts says that the server will be allowed to open port 443.
	LowPorts bool
	// NoIPv6 says that the kernel has no IPv6, so nginx would refuse to listen on it.
	NoIPv6 bool
	// Nginx is the folder of nginx's configuration. It may be nil.
	Nginx fs.FS

	ReadFile   func(path string) ([]byte, error)
	LookupIPv4 func(host string) ([]netip.Addr, error)
}

// ThisMachine describes the machine to a plan. If that is for the service, the ports of the
// running service count as free, because the restart that applies the plan frees them.
func ThisMachine(forService, root bool) Machine {
	return Machine{
		PortTaken: func(port int) bool {
			if !portInUse(port) {
				return false
			}
			return !forService || !onlyListeners(port, isService)
		},
		FjordHas:   func(port int) bool { return onlyListeners(port, isFjord) },
		LowPorts:   forService || root,
		NoIPv6:     lacksIPv6(),
		Nginx:      os.DirFS(nginxFolder),
		ReadFile:   textfile.Read,
		LookupIPv4: config.OS().LookupIPv4,
	}
}

// portInUse connects to the port if this user may not open it.
func portInUse(port int) bool {
	listener, err := net.Listen("tcp", ":"+strconv.Itoa(port))
	if err == nil {
		_ = listener.Close()
	}
	if !errors.Is(err, syscall.EACCES) {
		return errors.Is(err, syscall.EADDRINUSE)
	}
	conn, err := net.DialTimeout("tcp", "127.0.0.1:"+strconv.Itoa(port), time.Second)
	if err == nil {
		_ = conn.Close()
	}
	return err == nil
}

func lacksIPv6() bool {
	socket, err := syscall.Socket(syscall.AF_INET6, syscall.SOCK_STREAM, 0)
	if err == nil {
		_ = syscall.Close(socket)
	}
	return errors.Is(err, syscall.EAFNOSUPPORT)
}

// onlyListeners reports whether all listeners on a TCP port belong to processes that match, given their folders
// in /proc. It is false if it cannot tell, as on macOS or for the processes of another user.
func onlyListeners(port int, matches func(process string) bool) bool {
	sockets := listeningSockets(port)
	if len(sockets) == 0 {
		return false
	}

	processes, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
	for _, process := range processes {
		if !matches(process) {
			continue
		}
		descriptors, _ := filepath.Glob(process + "/fd/*")
		for _, descriptor := range descriptors {
			target, _ := os.Readlink(descriptor) // it may have been closed meanwhile
			delete(sockets, target)
		}
	}
	return len(sockets) == 0
}

// listeningSockets names sockets as the links in /proc/PID/fd do.
func listeningSockets(port int) map[string]bool {
	const (
		addressColumn = 1
		stateColumn   = 3
		inodeColumn   = 9
		listening     = "0A"
	)

	sockets := map[string]bool{}
	suffix := fmt.Sprintf(":%04X", port)
	for _, line := range slices.Concat(linesOf("/proc/net/tcp"), linesOf("/proc/net/tcp6")) {
		columns := strings.Fields(line)
		if len(columns) > inodeColumn && columns[stateColumn] == listening && strings.HasSuffix(columns[addressColumn], suffix) {
			sockets["socket:["+columns[inodeColumn]+"]"] = true
		}
	}
	return sockets
}

func isService(process string) bool {
	return slices.ContainsFunc(linesOf(process+"/cgroup"), func(line string) bool { return strings.HasSuffix(line, "/fjord.service") })
}

func isFjord(process string) bool {
	return linesOf(process + "/comm")[0] == "fjord"
}

// linesOf returns one empty line for a file that cannot be read.
func linesOf(path string) []string {
	text, _ := os.ReadFile(path)
	return strings.Split(string(text), "\n")
}
