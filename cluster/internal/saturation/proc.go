package saturation

import (
	"fmt"
	"io/fs"
	"strconv"
	"strings"
	"time"
)

// The functions of this file read Linux's /proc. What they cannot read is zero, and so is no evidence.

// udpCounters are those of the whole network namespace.
type udpCounters struct {
	arrived int64 // datagrams, including those that a full buffer has dropped
	// refused counts sends that met a full send buffer or a full qdisc. The sender gets no error for the latter.
	refused int64
}

func readUDP(root fs.FS) (c udpCounters) {
	add := func(name, value string) {
		switch name {
		case "InDatagrams", "RcvbufErrors":
			c.arrived += number(value, 10)
		case "SndbufErrors":
			c.refused += number(value, 10)
		}
	}
	var names []string
	for _, row := range table(root, "proc/net/snmp") {
		switch {
		case row[0] != "Udp:":
		case len(names) != len(row):
			names = row
		default:
			for i, name := range names {
				add(name, row[i])
			}
		}
	}
	for _, row := range table(root, "proc/net/snmp6") {
		if name, ok := strings.CutPrefix(row[0], "Udp6"); ok {
			add(name, row[1])
		}
	}
	return c
}

// readQueued returns the bytes that the sockets of a port have sent, and that have not left the machine.
func readQueued(root fs.FS, port uint16) (bytes int64) {
	const localAddress, queues = 1, 4
	suffix := fmt.Sprintf(":%04X", port)
	for _, row := range append(table(root, "proc/net/udp"), table(root, "proc/net/udp6")...) {
		if len(row) > queues && strings.HasSuffix(row[localAddress], suffix) {
			sending, _, _ := strings.Cut(row[queues], ":")
			bytes += number(sending, 16)
		}
	}
	return bytes
}

// cpuTimes only grow, unless a thread ends.
type cpuTimes struct {
	ran, waited    time.Duration // the process's threads, on a CPU and for one
	worked, stolen int64         // ticks of the machine: in use, and withheld by its hypervisor
}

func readCPU(root fs.FS) (c cpuTimes) {
	threads, _ := fs.ReadDir(root, "proc/self/task")
	for _, thread := range threads {
		for _, row := range table(root, "proc/self/task/"+thread.Name()+"/schedstat") {
			c.ran += time.Duration(number(row[0], 10))
			c.waited += time.Duration(number(row[1], 10))
		}
	}
	const user, nice, system, irq, softIRQ, steal = 1, 2, 3, 6, 7, 8
	if rows := table(root, "proc/stat"); len(rows) > 0 && len(rows[0]) > steal {
		for _, column := range []int{user, nice, system, irq, softIRQ} {
			c.worked += number(rows[0][column], 10)
		}
		c.stolen = number(rows[0][steal], 10)
	}
	return c
}

// starvedSince reports whether other processes or machines have withheld a quarter of the CPU time that was wanted.
func (c cpuTimes) starvedSince(before cpuTimes) bool {
	const leastWait, leastTicks = 100 * time.Millisecond, 10
	waited, stolen := c.waited-before.waited, c.stolen-before.stolen
	return waited >= leastWait && 3*waited >= c.ran-before.ran || stolen >= leastTicks && 3*stolen >= c.worked-before.worked
}

// table returns the lines of a file that have at least two fields.
func table(root fs.FS, name string) (rows [][]string) {
	text, _ := fs.ReadFile(root, name)
	for line := range strings.Lines(string(text)) {
		if row := strings.Fields(line); len(row) >= 2 {
			rows = append(rows, row)
		}
	}
	return rows
}

func number(text string, base int) int64 {
	n, _ := strconv.ParseInt(text, base, 64)
	return n
}
