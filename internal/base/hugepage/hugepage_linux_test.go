package hugepage

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

func TestOnlyPrivateAnonymousMemoryCounts(t *testing.T) {
	got := anonymous(`00400000-00e00000 r-xp 00000000 fe:00 12 /usr/bin/fjord
01000000-01200000 rw-p 00c00000 fe:00 12 /usr/bin/fjord
02000000-02400000 rw-p 00000000 00:00 0
02400000-04000000 ---p 00000000 00:00 0
04000000-04800000 rw-p 00000000 00:00 0     [anon: Go: heap]
05000000-05800000 rw-s 00000000 00:01 7     /dev/zero (deleted)
7f000000-7f021000 rw-p 00000000 00:00 0     [stack]
`)
	if want := []mapping{{0x2000000, 0x2400000}, {0x4000000, 0x4800000}}; !slices.Equal(got, want) {
		t.Errorf("%x, want %x", got, want)
	}
}

func TestPassKeepsContentsAndLeavesSparseMemory(t *testing.T) {
	if unix.Getpagesize() != pageSize {
		t.Skip("Run does nothing with this page size")
	}
	memory, err := unix.Mmap(-1, 0, 3*hugeSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = unix.Munmap(memory) }()
	_ = unix.Madvise(memory, unix.MADV_NOHUGEPAGE) // else the setting "always" fills a range at its first use
	offset := -uintptr(unsafe.Pointer(&memory[0])) % hugeSize
	full, sparse := memory[offset:], memory[offset+hugeSize:]
	for page := range leastResident {
		full[page*pageSize], sparse[page/2*pageSize] = byte(page), 1
	}
	at := uintptr(unsafe.Pointer(&full[0]))
	if !dense(at) || dense(at+hugeSize) {
		t.Fatalf("dense: %v and %v", dense(at), dense(at+hugeSize))
	}
	_ = unix.Madvise(full[:hugeSize], unix.MADV_HUGEPAGE)
	for next, _ := pass(0); next != 0; { // the kernel may have no huge page to spare
		next, _ = pass(next)
	}
	for page := range leastResident {
		if full[page*pageSize] != byte(page) {
			t.Fatalf("page %d has changed", page)
		}
	}
	if dense(at + hugeSize) {
		t.Error("sparse memory was filled")
	}
}

func TestPassesNeedLoadAndNewMemory(t *testing.T) {
	var w watcher
	if w.due(busyTime/2, 10*pages) {
		t.Error("a pass in an idle process")
	}
	if !w.due(2*busyTime, 10*pages) {
		t.Error("no pass in a busy process")
	}
	if w.due(4*busyTime, 10*pages+1) {
		t.Error("a pass without new memory")
	}
	if w.next = hugeSize; !w.due(6*busyTime, 10*pages+1) {
		t.Error("an unfinished pass does not continue")
	}
}

func TestPassesNeedForwardedMedia(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*period+period/2)
		defer cancel()
		began, steps := time.Now(), 0
		whileForwarding(ctx, func() bool { return time.Since(began) > 7*period }, func() time.Duration { steps++; return period })
		if steps != 3 {
			t.Errorf("%d steps, want those of the last 3 periods", steps)
		}
	})
}
