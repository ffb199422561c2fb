package rtmp

import (
	"cmp"
	"io"

	"github.com/bluenviron/gortmplib"
	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/message"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/roomvideo"
	"github.com/fjord-media/fjord/internal/component/media/sound"
)

// FLV's numbers of the codecs.
const (
	codecH264 = 7
	codecAAC  = 10
)

const defaultAudioBitrate = 128 // of the AAC encoder

// metadataOf is the object of onMetaData. Its rates are upper limits, and its bitrates are in kbit/s.
func metadataOf(o component.Encoding) amf0.Object {
	video := roomvideo.FormatOf(o).Limits()
	number := func(key string, value int) amf0.ObjectEntry { return amf0.ObjectEntry{Key: key, Value: float64(value)} }
	return amf0.Object{
		number("width", video.Width), number("height", video.Height), number("framerate", video.FrameRate),
		number("videocodecid", codecH264), number("videodatarate", video.Bitrate),
		number("audiocodecid", codecAAC), number("audiodatarate", cmp.Or(o.AudioBitrate, defaultAudioBitrate)),
		number("audiosamplerate", sound.Rate), {Key: "stereo", Value: true},
	}
}

// describedConn replaces the onMetaData of gortmplib.Writer, which has only the codecs.
type describedConn struct {
	gortmplib.Conn
	metadata amf0.Object
}

func (c describedConn) Write(m message.Message) error {
	if data, ok := m.(*message.DataAMF0); ok {
		data.Payload = []any{"@setDataFrame", "onMetaData", c.metadata}
	}
	return c.Conn.Write(m)
}

// Read ends the goroutine with which gortmplib.Writer would drain the connection. That has its own reader, which
// also runs before the first frame, and whose panic ends only the stream.
func (describedConn) Read() (message.Message, error) { return nil, io.EOF }
