package roomvideo

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
)

// encoder is an ffmpeg that encodes images of one size as Constrained Baseline.
type encoder struct {
	*process
	size    size
	zero    int64       // the time of its first frame
	emitted atomic.Bool // a frame
}

func startEncoder(ctx context.Context, group *run.Group, program string, s size, f Format, zero int64, emit func([][]byte, int64)) (*encoder, error) {
	e := &encoder{size: s, zero: zero}
	rateControl, padding := "-crf 23", ""
	if f.ConstantBitrate {
		rateControl, padding = fmt.Sprintf("-b:v %dk", f.bitrate), ":nal-hrd=cbr"
	}
	// x264 is given a frame rate for its level and rate control only: frames keep their timestamps.
	output := fmt.Sprintf(`-c:v libx264 -profile:v baseline -preset superfast -tune zerolatency -threads 2 %[4]s -maxrate %[2]dk -bufsize %[2]dk
		-x264-params fps=%[1]d%[5]s -g 1000 -force_key_frames %[3]s -sc_threshold 0
		-flvflags no_duration_filesize -flush_packets 1 -f flv pipe:1`, min(fullRate, cmp.Or(f.maxRate, fullRate)), f.bitrate, f.keyFrameRule(), rateControl, padding)
	var err error
	if e.process, err = startProcess(ctx, group, program, "", output, func(r *bufio.Reader) error { return e.read(r, emit) }); err != nil {
		return nil, err
	}
	if _, err := e.in.Write(ffmpeg.IVFHeader("I420", s.width, s.height)); err != nil {
		return nil, e.failure()
	}
	return e, nil
}

func (e *encoder) read(r *bufio.Reader, emit func([][]byte, int64)) error {
	var parameterSets [][]byte
	at, previous := e.zero, uint32(0)
	return ffmpeg.ReadFLV(r, func(borrowed [][]byte, ms uint32) error {
		var unit [][]byte
		for _, nal := range borrowed {
			if len(nal) > 0 {
				unit = append(unit, bytes.Clone(nal))
			}
		}
		switch {
		case len(unit) == 0:
			return nil
		case parameterSets == nil:
			parameterSets = unit
			return nil
		case h264.IsRandomAccess(unit):
			unit = slices.Concat(parameterSets, unit)
		}
		at, previous = at+int64((ms-previous)&(1<<31-1))*int64(time.Millisecond), ms // FLV has 31 bits
		e.emitted.Store(true)
		emit(unit, at)
		return nil
	})
}

// encode blocks while ffmpeg is busy. After an error, the process has ended.
func (e *encoder) encode(m *image, at int64) error {
	defer ffmpeg.Limit(e.kill)()
	for _, data := range [][]byte{ffmpeg.AppendIVFFrameHeader(nil, len(m.pixels), ivfTime(at-e.zero)), m.pixels} {
		if _, err := e.in.Write(data); err != nil {
			return e.failure()
		}
	}
	return nil
}

// close returns when all frames have been emitted.
func (e *encoder) close() error {
	defer ffmpeg.Limit(e.kill)()
	return e.finish()
}
