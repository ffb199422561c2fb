package rtmp

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/bluenviron/gortmplib"
	"github.com/bluenviron/gortmplib/pkg/message"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"
	"golang.org/x/sys/unix"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// dropPackets makes the kernel discard a socket's packets without acknowledging them, as a firewall does.
func dropPackets(t *testing.T, socket *net.TCPConn) (restore func()) {
	raw, err := socket.SyscallConn()
	must(t, err)
	control := func(f func(fd int) error) {
		must(t, raw.Control(func(fd uintptr) { err = f(int(fd)) }))
		must(t, err)
	}
	control(func(fd int) error {
		return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}})
	})
	return func() {
		control(func(fd int) error { return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0) })
	}
}

func readVideo(t *testing.T, server *gortmplib.ServerConn, until time.Duration) {
	t.Helper()
	for {
		m, err := server.Read()
		must(t, err)
		video, ok := m.(*message.Video)
		if ok && video.DTS >= until {
			return
		}
	}
}

func acceptStream(t *testing.T, listener *net.TCPListener) (*net.TCPConn, *gortmplib.ServerConn) {
	t.Helper()
	must(t, listener.SetDeadline(time.Now().Add(time.Minute)))
	socket, err := listener.AcceptTCP()
	must(t, err)
	t.Cleanup(func() { socket.Close() })
	must(t, socket.SetDeadline(time.Now().Add(time.Minute)))
	server := &gortmplib.ServerConn{RW: socket}
	must(t, server.Initialize())
	must(t, server.AcceptConn())
	must(t, server.AcceptAction())
	readVideo(t, server, 0)
	return socket, server
}

// TestOutagesOfAConnection uses real time, because the kernel detects the silence. The bitrate is so
// low that the socket's buffer does not fill.
func TestOutagesOfAConnection(t *testing.T) {
	t.Parallel()
	for _, fault := range []string{"silence", "pause", "crash"} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
			must(t, err)
			defer listener.Close()
			a, err := parse("rtmp://" + listener.Addr().String() + "/live/abcd")
			must(t, err)
			d := newDestination(a, Kind{}.Allow, &mpeg4audio.AudioSpecificConfig{Type: mpeg4audio.ObjectTypeAACLC, SampleRate: 48000, ChannelConfig: 2}, func() {})
			d.metadata, d.continues = metadataOf(component.Encoding{}), func() bool { return false }
			group := run.NewGroup(t.Context(), "stream", nil)
			defer func() { must(t, group.StopAndWait(context.WithoutCancel(t.Context()))) }()
			group.Go("destination", d.run)
			group.Go("frames", func(ctx context.Context) error {
				sps := []byte("\x67\x42\xc0\x28\xd9\x00\x78\x02\x27\xe5\x84\x00\x00\x03\x00\x04\x00\x00\x03\x00\xf0\x3c\x60\xc9\x20")
				for began := time.Now(); ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
					d.offer(unit{at: int64(time.Since(began)), key: true, video: [][]byte{sps, {0x68, 0xce}, {0x65, 0x88}}})
				}
				return nil
			})
			socket, server := acceptStream(t, listener)
			switch fault {
			case "pause":
				restore := dropPackets(t, socket)
				time.Sleep(5 * time.Second)
				restore()
				readVideo(t, server, 7*time.Second)
			case "silence":
				dropPackets(t, socket)
				acceptStream(t, listener)
			case "crash":
				must(t, socket.SetLinger(0))
				must(t, socket.Close())
				acceptStream(t, listener)
			}
		})
	}
}
