package main

import (
	"bytes"
	"context"
	"crypto/rand"
	_ "embed" // the recordings
	"errors"
	"io"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/rtp/codecs"
	"github.com/pion/webrtc/v4"
	"github.com/pion/webrtc/v4/pkg/media/ivfreader"
	"github.com/pion/webrtc/v4/pkg/media/oggreader"
)

// frameTime is how long a frame of the picture is shown, and a packet of the
// sound lasts.
const frameTime = 40 * time.Millisecond

// picture is 8 seconds of VP8 whose end fits its beginning. Every tenth frame is
// a key frame, so a new viewer waits 0.4 s at most and requests for key frames
// need no answer of their own. Made with
//
//	ffmpeg -f lavfi -i smptehdbars=size=960x540:rate=25:duration=8 \
//	  -vf "drawtext=fontfile=/usr/share/fonts/truetype/dejavu/DejaVuSans-Bold.ttf:text=Fjord:fontsize=h*0.3:fontcolor=white:borderw=6:x=(w-tw)/2+w/8*sin(PI*t/4):y=h*0.2+h/24*sin(PI*t/2)" \
//	  -c:v libvpx -deadline good -cpu-used 0 -auto-alt-ref 0 -lag-in-frames 0 -g 10 -keyint_min 10 -crf 20 -b:v 1M picture.ivf
//
//go:embed picture.ivf
var picture []byte

// sound is 8 seconds of Opus with a quiet chime every 4. Made with
//
//	ffmpeg -f lavfi -i "aevalsrc='0.06*exp(-5*mod(t,4))*(sin(2*PI*523*t)+sin(2*PI*784*t))':s=48000:d=8" \
//	  -c:a libopus -b:a 24k -frame_duration 40 -page_duration 40000 -ac 1 sound.ogg
//
//go:embed sound.ogg
var sound []byte

// stream is a recording and where it is sent.
type stream struct {
	track    *webrtc.TrackLocalStaticRTP
	units    [][]byte // frames or packets, frameTime each
	split    rtp.Payloader
	clock    uint32 // units of the timestamp in frameTime
	sequence uint16
}

// loop is the picture and the sound.
type loop struct{ video, audio stream }

func newLoop() (*loop, error) {
	frames, err := pictureFrames()
	if err != nil {
		return nil, err
	}
	packets, err := soundPackets(len(frames))
	if err != nil {
		return nil, err
	}
	l := &loop{
		video: stream{units: frames, split: &codecs.VP8Payloader{EnablePictureID: true}, clock: 90000 / 25},
		audio: stream{units: packets, split: &codecs.OpusPayloader{}, clock: 48000 / 25},
	}
	name := rand.Text() // tracks of a room have different ids
	if l.video.track, err = webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeVP8}, name+"-picture", name); err != nil {
		return nil, err
	}
	l.audio.track, err = webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeOpus}, name+"-sound", name)
	return l, err
}

func (l *loop) tracks() []webrtc.TrackLocal { return []webrtc.TrackLocal{l.video.track, l.audio.track} }

// play sends the recordings over and over while there is a connection.
func (l *loop) play(ctx context.Context, connected func() bool, started func()) {
	tick := time.NewTicker(frameTime)
	defer tick.Stop()
	next := 0
	for now := uint32(0); ; now++ {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if !connected() {
			continue
		}
		l.video.send(next, now)
		l.audio.send(next, now)
		if next++; next == 1 {
			started()
		}
	}
}

// send sends a unit in packets. One that is lost on the way is asked for again.
func (s *stream) send(unit int, now uint32) {
	const mtu = 1200
	parts := s.split.Payload(mtu, s.units[unit%len(s.units)])
	for i, part := range parts {
		s.sequence++
		_ = s.track.WriteRTP(&rtp.Packet{
			Version: 2, SequenceNumber: s.sequence, Timestamp: now * s.clock, Marker: i == len(parts)-1,
			Payload: part,
		})
	}
}

func pictureFrames() ([][]byte, error) {
	r, _, err := ivfreader.NewWith(bytes.NewReader(picture))
	if err != nil {
		return nil, err
	}
	var list [][]byte
	for {
		frame, _, err := r.ParseNextFrame()
		if errors.Is(err, io.EOF) {
			return list, nil
		}
		if err != nil {
			return nil, err
		}
		list = append(list, frame)
	}
}

// soundPackets are the first n; the encoder adds one at the end.
func soundPackets(n int) ([][]byte, error) {
	r, _, err := oggreader.NewWith(bytes.NewReader(sound))
	if err != nil {
		return nil, err
	}
	var list [][]byte
	for len(list) < n {
		page, header, err := r.ParseNextPage()
		if err != nil {
			return nil, err
		}
		if _, isHeader := header.HeaderType(page); !isHeader {
			list = append(list, page)
		}
	}
	return list, nil
}
