package transport

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/fjord-media/fjord/internal/base/machine"
)

// freeRange is the first of n ports that UDP has free, outside the ephemeral range.
func freeRange(t *testing.T, n int) int {
	t.Helper()
	for range 100 {
		from, free := freePort(t), true
		for i := 0; free && i < n; i++ {
			conn, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: from + i})
			if free = err == nil; free {
				_ = conn.Close()
			}
		}
		if free {
			return from
		}
	}
	t.Fatal("no free ports in a row")
	return 0
}

// TestClaim: two nodes on one host take two ports, a third finds none.
func TestClaim(t *testing.T) {
	from := freeRange(t, 2)
	o := Options{PortMin: from, PortMax: from + 1}
	a, b := listen(t, o), listen(t, o)
	if a.LocalAddr() == b.LocalAddr() {
		t.Errorf("both on %v", a.LocalAddr())
	}
	if _, err := Listen(Options{ListenIP: loopback, PortMin: from, PortMax: from + 1}); !errors.Is(err, ErrNoPort) {
		t.Errorf("a third: %v", err)
	}
}

// claimEnv has this test's program claim ports of a range, "FROM TO".
const claimEnv = "FJORD_TEST_CLAIM"

// claimInTurns claims a port at each line that it reads, says which, and lets it go at
// the next line.
func claimInTurns(ports string) {
	var from, to int
	if _, err := fmt.Sscan(ports, &from, &to); err != nil {
		fmt.Println(err)
		return
	}
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		conn, err := claim(machine.System{}, loopback, from, to)
		if err != nil {
			fmt.Println(err)
			return
		}
		fmt.Println(conn.LocalAddr())
		lines.Scan()
		_ = conn.Close()
		fmt.Println("closed")
	}
}

// TestClaimAtOnce: processes that look for a port at the same moment get one each, with
// no port to spare.
func TestClaimAtOnce(t *testing.T) {
	const nodes, rounds = 4, 50
	from := freeRange(t, nodes)
	var all []io.Writer
	var answers []*bufio.Scanner
	for range nodes {
		cmd := exec.Command(os.Args[0])
		cmd.Env = append(os.Environ(), fmt.Sprintf("%s=%d %d", claimEnv, from, from+nodes-1))
		in, err := cmd.StdinPipe()
		if err != nil {
			t.Fatal(err)
		}
		out, err := cmd.StdoutPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		defer func() {
			_ = in.Close() // it ends
			_ = cmd.Wait()
		}()
		all, answers = append(all, in), append(answers, bufio.NewScanner(out))
	}
	for round := range rounds {
		_, _ = io.WriteString(io.MultiWriter(all...), "claim\n")
		has := map[string]bool{}
		for i, answer := range answers {
			answer.Scan()
			if port := answer.Text(); has[port] || !strings.HasPrefix(port, "127.0.0.1:") {
				t.Fatalf("round %d: node %d got %q, others had %v", round, i, port, has)
			}
			has[answer.Text()] = true
		}
		_, _ = io.WriteString(io.MultiWriter(all...), "close\n")
		for _, answer := range answers {
			answer.Scan()
		}
	}
}
