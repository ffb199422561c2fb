package rtsp

import (
	"slices"
	"strings"
	"testing"

	"github.com/bluenviron/gortsplib/v5/pkg/format"

	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
	"github.com/fjord-media/fjord/internal/component/media/ingest"
	"github.com/fjord-media/fjord/internal/testkit"
	mock "github.com/fjord-media/fjord/internal/testkit/camera"
	"github.com/fjord-media/fjord/internal/testkit/wait"
)

// TestTranscodedVideo: with ffmpeg the video decodes at the camera's frame rate. Without it, the
// problem names the setting to change.
func TestTranscodedVideo(t *testing.T) {
	t.Parallel()
	run, done := together(t)
	defer done()
	live := func(encoding string) func(*testing.T) (string, int32) {
		return func(t *testing.T) (string, int32) {
			return mock.Start(t, mock.Options{GOP: 10, Encoding: strings.Fields(encoding)}).URL(), 90000 / 15
		}
	}
	const setH264 = "set the camera's video encoding to H.264"
	for name, c := range map[string]struct {
		start  func(*testing.T) (uri string, step int32)
		remedy string
	}{
		"H.265":    {live("-c:v libx265 -x265-params log-level=error"), setH264},
		"MJPEG":    {live("-c:v mjpeg -pix_fmt yuvj420p -huffman default -force_duplicated_matrix 1 -s 320x176"), setH264},
		"MPEG-4":   {live("-c:v mpeg4"), setH264},
		"B-frames": {live("-x264-params bframes=2:b-adapt=0"), "turn off B-frames"},
		"10 bits":  {live("-pix_fmt yuv420p10le"), "High profile"},
		"4:2:2":    {live("-pix_fmt yuv422p"), "High profile"},
		"intra refresh": {func(t *testing.T) (string, int32) {
			m := &mock.Model{Frames: encode(t, "-frames:v 250 -x264-params intra-refresh=1:repeat-headers=1")[10:]}
			return m.Serve(t), 90000 / mock.FrameRate
		}, "turn off intra refresh"},
	} {
		if !testkit.Soak() && slices.Contains([]string{"H.265", "MPEG-4", "10 bits"}, name) {
			continue // the short form has one case for each remedy
		}
		run(name, func(t *testing.T) {
			uri, step := c.start(t)
			without, k := watch(t, Kind{}, uri, nil), withFFmpeg(1)
			l := watch(t, k, uri, nil)
			steps := l.decodes(20)
			slices.Sort(steps)
			if median := steps[len(steps)/2]; median < step-90 || median > step+90 {
				t.Errorf("steps are %v, want %d", steps, step)
			}
			l.healthy(true)
			if problem := without.says(c.remedy); !strings.Contains(problem, ffmpeg.ErrMissing.Error()) {
				t.Errorf("without ffmpeg: %s", problem)
			}
			if err := l.Stop(); err != nil {
				t.Error(err)
			}
			if _, _, err := k.Transcoders.Reserve(); err != nil {
				t.Errorf("after the end: %v", err)
			}
		})
	}
}

// TestJPEGRestartMarkers: the frame decodes to the same pixels as the one that was sent.
func TestJPEGRestartMarkers(t *testing.T) {
	t.Parallel()
	sent := testkit.EncodeClip(t, strings.Fields("-f lavfi -i testsrc2=320x240 -frames:v 1 -pix_fmt yuvj420p -huffman default -force_duplicated_matrix 1 -threads 2 -slices 2 -f mjpeg -")...)
	encoder, err := new(format.MJPEG).CreateEncoder()
	if err != nil {
		t.Fatal(err)
	}
	packets, err := encoder.Encode(sent)
	if err != nil || packets[0].Payload[4] < 64 {
		t.Fatalf("no packets with restart markers: %v", err)
	}
	var received []byte
	codec := newVideoCodec(&format.MJPEG{})
	for _, p := range packets {
		if err := codec.push(p, func(f ingest.Frame) { received = f.Parts[0] }); err != nil {
			t.Fatal(err)
		}
	}
	const decode = "-f mjpeg -i - -f rawvideo -"
	if !slices.Equal(runFFmpeg(t, received, decode), runFFmpeg(t, sent, decode)) {
		t.Error("the frames differ")
	}
}

func TestCameraWaitsForTranscoder(t *testing.T) {
	t.Parallel()
	k := withFFmpeg(1)
	_, release, _ := k.Transcoders.Reserve()
	m := &mock.Model{Frames: encode(t, "-pix_fmt yuv422p")}
	l := watch(t, k, m.Serve(t), nil)
	l.says("FJ_MAX_TRANSCODERS")
	release()
	wait.For(t, "it transcodes", func() bool { return l.Property("transcoding") == true })
	l.decodes(10)
	l.healthy(true)
}

func TestFailingFFmpeg(t *testing.T) {
	t.Parallel()
	m := &mock.Model{Frames: encode(t, "-pix_fmt yuv422p")}
	watch(t, Kind{Transcoders: ffmpeg.NewTranscoders("false", 1)}, m.Serve(t), nil).says("(ffmpeg: ")
}

func TestAudio(t *testing.T) {
	t.Parallel()
	run, done := together(t)
	defer done()
	for name, c := range map[string]struct {
		mock.Options
		transcoded bool
	}{
		"L16":   {mock.Options{Sound: "pcm_s16be", Rate: 16000}, false},
		"L24":   {mock.Options{Sound: "pcm_s24be", Encoding: []string{"-ac", "2"}}, false},
		"MP3":   {mock.Options{Sound: "libmp3lame", Rate: 22050}, true},
		"G.722": {mock.Options{Sound: "g722", Rate: 16000}, true},
		"G.726": {mock.Options{Sound: "g726le", Rate: 8000}, true},
		"MP2":   {mock.Options{Sound: "mp2"}, true},
		"5.1":   {mock.Options{Sound: "aac", Encoding: []string{"-ac", "6"}}, true},
		"LATM":  {mock.Options{Sound: "aac", Encoding: []string{"-rtpflags", "latm"}}, false},
	} {
		if !testkit.Soak() && c.transcoded && name != "MP3" && name != "5.1" {
			continue // the short form has one codec and one channel layout that need ffmpeg
		}
		run(name, func(t *testing.T) {
			l := watch(t, withFFmpeg(1), mock.Start(t, c.Options).URL(), nil)
			l.hears()
			l.healthy(c.transcoded)
		})
	}
	run("mono AAC that is declared stereo", func(t *testing.T) {
		m := modelWithAudio(t, "mpeg4-generic/24000/2\r\na=fmtp:97 mode=AAC-hbr;config=1310;sizelength=13;indexlength=3;indexdeltalength=3", 1024,
			aacPayloads(testkit.EncodeClip(t, strings.Fields("-f lavfi -i sine=700:r=24000:d=4 -c:a aac -f adts -")...)))
		l := watch(t, withFFmpeg(1), m.Serve(t), nil)
		l.hears()
		l.healthy(false)
	})
}
