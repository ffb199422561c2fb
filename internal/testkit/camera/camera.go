// Package camera is a network camera for tests: an RTSP server of gortsplib with a moving
// picture and a tone, made by ffmpeg while it runs.
package camera

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/bluenviron/gortsplib/v5"
	"github.com/bluenviron/gortsplib/v5/pkg/base"
	"github.com/bluenviron/gortsplib/v5/pkg/description"
	"github.com/bluenviron/gortsplib/v5/pkg/format"
	"github.com/bluenviron/gortsplib/v5/pkg/liberrors"
	"github.com/pion/rtp"

	"github.com/fjord-media/fjord/internal/testkit"
)

// Options say what camera it is. The zero value: one that sends over TCP only, to
// everybody, with a picture and no sound.
type Options struct {
	Port     int    // default: a free one
	UDP      bool   // it sends over UDP to those who want that
	Password string // of the user "admin"
	Sound    string // how ffmpeg encodes the tone, such as libopus, aac or pcm_alaw
	Rate     int    // of the sound in Hz; default 48000
	GOP      int    // pictures between two key frames; default 30, which are two seconds
	// Encoding has more output options for ffmpeg, such as another video codec.
	Encoding []string
	// Input replaces the test pattern and its encoding with other options for ffmpeg.
	Input []string
}

// Camera is a running camera.
type Camera struct {
	t       testing.TB
	options Options
	port    int
	server  *gortsplib.Server
	source  *testkit.Process

	mu     sync.Mutex
	stream *gortsplib.ServerStream
	owner  *gortsplib.ServerSession
}

// Start starts a camera that has a picture.
func Start(t testing.TB, o Options) *Camera {
	t.Helper()
	testkit.NeedTools(t, "ffmpeg")
	ports := testkit.FreePorts(t, 1)
	c := &Camera{t: t, options: o, port: o.Port}
	if c.port == 0 {
		c.port = ports[0]
	}
	c.PlugIn()
	t.Cleanup(c.PullOut)
	c.Look()
	return c
}

// URL is where it is to be found, without a password.
func (c *Camera) URL() string { return fmt.Sprintf("rtsp://127.0.0.1:%d/camera", c.port) }

// PlugIn starts the server, after PullOut.
func (c *Camera) PlugIn() {
	c.t.Helper()
	// A child process holds a copy of the closed listener between fork and exec.
	testkit.Within(c.t, time.Second, "the camera's ports are free", func() bool {
		c.server = &gortsplib.Server{Handler: c, RTSPAddress: fmt.Sprintf("127.0.0.1:%d", c.port)}
		if c.options.UDP {
			udp := 40000 + 2*rand.IntN(5000) // RTP has an even port, RTCP the next
			c.server.UDPRTPAddress, c.server.UDPRTCPAddress = fmt.Sprintf("127.0.0.1:%d", udp), fmt.Sprintf("127.0.0.1:%d", udp+1)
		}
		err := c.server.Start()
		if err != nil && !errors.Is(err, syscall.EADDRINUSE) {
			c.t.Fatalf("start camera: %v", err)
		}
		return err == nil
	})
}

// PullOut stops all of it.
func (c *Camera) PullOut() {
	c.Close()
	c.server.Close()
}

// SetUDP changes whether it sends over UDP, from the next PlugIn on.
func (c *Camera) SetUDP(on bool) { c.options.UDP = on }

// Look has it see something.
func (c *Camera) Look() {
	c.t.Helper()
	o := c.options
	if o.GOP == 0 {
		o.GOP = 30
	}
	if o.Rate == 0 {
		o.Rate = 48000
	}
	args := []string{"-v", "error", "-re", "-f", "lavfi", "-i", "testsrc2=size=320x180:rate=15"}
	if o.Sound != "" {
		args = append(args, "-f", "lavfi", "-i", fmt.Sprintf("sine=frequency=700:sample_rate=%d", o.Rate), "-c:a", o.Sound, "-ar", fmt.Sprint(o.Rate))
	}
	args = append(args, "-c:v", "libx264", "-preset", "ultrafast", "-tune", "zerolatency", "-g", fmt.Sprint(o.GOP), "-pix_fmt", "yuv420p")
	if o.Input != nil {
		args = append([]string{"-v", "error"}, o.Input...)
	}
	args = append(append(args, o.Encoding...), "-f", "rtsp", "-rtsp_transport", "tcp", fmt.Sprintf("rtsp://source:source@127.0.0.1:%d/camera", c.port))
	path, err := exec.LookPath("ffmpeg")
	if err != nil {
		c.t.Fatal(err)
	}
	c.source = testkit.Start(c.t, testkit.Command{Name: "camera's picture", Path: path, Args: args})
	testkit.Within(c.t, 15*time.Second, "the camera has a picture", func() bool { return c.now() != nil })
}

// Close has it see nothing any more: viewers are sent away.
func (c *Camera) Close() {
	if c.source != nil {
		c.source.Stop(c.t)
		c.source = nil
	}
}

func (c *Camera) now() *gortsplib.ServerStream {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stream
}

func answer(code base.StatusCode) *base.Response { return &base.Response{StatusCode: code} }

// OnDescribe implements the server's handler.
func (c *Camera) OnDescribe(x *gortsplib.ServerHandlerOnDescribeCtx) (*base.Response, *gortsplib.ServerStream, error) {
	if c.options.Password != "" && !x.Conn.VerifyCredentials(x.Request, "admin", c.options.Password) {
		return answer(base.StatusUnauthorized), nil, liberrors.ErrServerAuth{}
	}
	stream := c.now()
	if stream == nil {
		return answer(base.StatusNotFound), nil, nil
	}
	return answer(base.StatusOK), stream, nil
}

// OnAnnounce implements the server's handler: ffmpeg comes.
func (c *Camera) OnAnnounce(x *gortsplib.ServerHandlerOnAnnounceCtx) (*base.Response, error) {
	stream := &gortsplib.ServerStream{Server: c.server, Desc: x.Description}
	if err := stream.Initialize(); err != nil {
		return answer(base.StatusBadRequest), err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stream, c.owner = stream, x.Session
	return answer(base.StatusOK), nil
}

// OnSetup implements the server's handler.
func (c *Camera) OnSetup(x *gortsplib.ServerHandlerOnSetupCtx) (*base.Response, *gortsplib.ServerStream, error) {
	if x.Session.State() == gortsplib.ServerSessionStatePreRecord {
		return answer(base.StatusOK), nil, nil
	}
	return answer(base.StatusOK), c.now(), nil
}

// OnPlay implements the server's handler.
func (c *Camera) OnPlay(*gortsplib.ServerHandlerOnPlayCtx) (*base.Response, error) {
	return answer(base.StatusOK), nil
}

// OnRecord implements the server's handler.
func (c *Camera) OnRecord(x *gortsplib.ServerHandlerOnRecordCtx) (*base.Response, error) {
	x.Session.OnPacketRTPAny(func(m *description.Media, _ format.Format, p *rtp.Packet) {
		if stream := c.now(); stream != nil {
			_ = stream.WritePacketRTP(m, p) // a viewer that is slow
		}
	})
	return answer(base.StatusOK), nil
}

// OnSessionClose implements the server's handler.
func (c *Camera) OnSessionClose(x *gortsplib.ServerHandlerOnSessionCloseCtx) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if x.Session == c.owner {
		c.stream.Close()
		c.stream, c.owner = nil, nil
	}
}
