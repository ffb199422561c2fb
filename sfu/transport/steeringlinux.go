//go:build linux

package transport

import (
	"errors"
	"syscall"

	"golang.org/x/sys/unix"
)

// feedbackSocket is the index of the socket for transport-wide feedback in the port's SO_REUSEPORT
// group. The kernel numbers the sockets in the order of binding.
const feedbackSocket = 1

// steeringProgram is a classic BPF program that returns the index of a datagram's socket (socket(7)
// SO_ATTACH_REUSEPORT_CBPF). All but the feedback of one client goes to the same socket, which keeps
// it in order. A read beyond the end of a datagram returns index 0.
func steeringProgram(readers int) []unix.SockFilter {
	const (
		load8, load16, load32 = unix.BPF_LD | unix.BPF_B | unix.BPF_ABS, unix.BPF_LD | unix.BPF_H | unix.BPF_ABS, unix.BPF_LD | unix.BPF_W | unix.BPF_ABS
		ifEqual, alu, toX     = unix.BPF_JMP | unix.BPF_JEQ, unix.BPF_ALU, unix.BPF_MISC | unix.BPF_TAX

		ipHeader = 1<<32 - 0x100000 // SKF_NET_OFF
		// SRTCP leaves its header unencrypted: version 2, format 15 and packet type 205.
		feedbackHeader, paddingBit = 0x8fcd, 0x2000
	)
	return []unix.SockFilter{
		{Code: load16},
		{Code: unix.BPF_JMP | unix.BPF_JSET, K: 0x4000, Jf: 1}, // TURN channel data
		{Code: load16, K: 4},
		{Code: alu | unix.BPF_AND, K: 0xffff &^ paddingBit},
		{Code: ifEqual, K: feedbackHeader, Jf: 1},
		{Code: unix.BPF_RET, K: feedbackSocket},

		{Code: load32, K: ipHeader + 20}, // IPv4: the ports; IPv6: the end of the source address
		{Code: toX},
		{Code: load8, K: ipHeader},
		{Code: alu | unix.BPF_RSH, K: 4},
		{Code: ifEqual, K: 4, Jf: 2},
		{Code: load32, K: ipHeader + 12}, // IPv4: the source address
		{Code: unix.BPF_JMP | unix.BPF_JA, K: 1},
		{Code: load32, K: ipHeader + 40}, // IPv6: the ports
		{Code: alu | unix.BPF_XOR | unix.BPF_X},
		{Code: alu | unix.BPF_MUL, K: 0x9e3779b1}, // Fibonacci hashing
		{Code: alu | unix.BPF_RSH, K: 16},
		{Code: alu | unix.BPF_MUL, K: uint32(readers)},
		{Code: alu | unix.BPF_RSH, K: 16},

		{Code: ifEqual, Jt: 1},
		{Code: alu | unix.BPF_ADD, K: 1}, // skips feedbackSocket
		{Code: unix.BPF_RET | unix.BPF_A},
	}
}

// steer spreads the clients of a socket's group over so many readers.
func steer(raw syscall.RawConn, readers int) (err error) {
	program := steeringProgram(readers)
	failed := raw.Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_REUSEPORT_CBPF, &unix.SockFprog{Len: uint16(len(program)), Filter: &program[0]})
	})
	return errors.Join(failed, err)
}
