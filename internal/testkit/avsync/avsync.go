// Package avsync judges media by what ffmpeg decodes. The sources flash and beep at the same time.
package avsync

import (
	"bytes"
	"context"
	"math"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/testkit"
)

// Frame is a decoded video frame.
type Frame struct {
	At    float64 // seconds
	Width int
	Luma  float64 // the mean, from 16 for black to 235 for white
}

// Media is a decoded file or stream.
type Media struct {
	Frames []Frame
	// Audio is mono at AudioRate from the first packet on. Its packets are laid end to end, as many
	// players do, so a gap in their timestamps shows as audio that is early.
	Audio      []int16
	AudioStart float64
	// Errors is what the decoders reported.
	Errors []string
}

// AudioRate is that of Media.Audio in Hz.
const AudioRate = 8000

var (
	frameLine = regexp.MustCompile(`pts_time:(-?[\d.]+) .* s:(\d+)x\d+ .*mean:\[(\d+)`)
	audioLine = regexp.MustCompile(`ashowinfo.* n:0 .*pts_time:(-?[\d.]+)`)
	errorLine = regexp.MustCompile(`(?m)^.*\[(error|fatal)\].*$`)
)

// Decode reads a file or a URL to its end.
func Decode(t testing.TB, source string) (m Media) {
	t.Helper()
	testkit.NeedTools(t, "ffmpeg")
	run := func(args ...string) (out []byte, log string, ok bool) {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()
		var messages bytes.Buffer
		cmd := exec.CommandContext(ctx, "ffmpeg", slices.Concat([]string{"-nostdin", "-hide_banner", "-nostats", "-v", "level+info", "-copyts", "-i", source}, args)...)
		cmd.Stderr = &messages
		out, err := cmd.Output()
		if err != nil && !bytes.Contains(messages.Bytes(), []byte("does not contain any stream")) {
			t.Fatalf("ffmpeg %s: %v\n%s", source, err, messages.Bytes()[max(0, messages.Len()-2000):])
		}
		if err == nil {
			m.Errors = append(m.Errors, errorLine.FindAllString(messages.String(), 20)...)
		}
		return out, messages.String(), err == nil
	}
	number := func(text string) float64 { v, _ := strconv.ParseFloat(text, 64); return v }
	_, log, _ := run("-an", "-vf", "showinfo", "-fps_mode", "passthrough", "-enc_time_base", "1:90000", "-f", "null", "-")
	for _, f := range frameLine.FindAllStringSubmatch(log, -1) {
		m.Frames = append(m.Frames, Frame{At: number(f[1]), Width: int(number(f[2])), Luma: number(f[3])})
	}
	pcm, log, ok := run("-vn", "-af", "ashowinfo", "-ac", "1", "-ar", strconv.Itoa(AudioRate), "-f", "s16le", "-")
	if first := audioLine.FindStringSubmatch(log); ok && first != nil {
		m.AudioStart, m.Audio = number(first[1]), make([]int16, len(pcm)/2)
		for i := range m.Audio {
			m.Audio[i] = int16(pcm[2*i]) | int16(pcm[2*i+1])<<8
		}
	}
	return m
}

// quiet is the time without a flash or beep after which the next counts as a new one.
const quiet = 0.5

// Flashes are the times at which the video becomes brighter than a luma.
func (m Media) Flashes(luma float64) (at []float64) {
	last := math.Inf(-1)
	for _, f := range m.Frames {
		if f.Luma > luma {
			if f.At-last > quiet {
				at = append(at, f.At)
			}
			last = f.At
		}
	}
	return at
}

// Beeps are the times at which the audio becomes loud.
func (m Media) Beeps() (at []float64) {
	last := math.Inf(-1)
	for i, sample := range m.Audio {
		if now := m.AudioStart + float64(i)/AudioRate; sample > 3000 {
			if now-last > quiet {
				at = append(at, now)
			}
			last = now
		}
	}
	return at
}

// Skews says for each beep how much later it is than the nearest flash, if that is within a second.
func (m Media) Skews(luma float64) (skews []time.Duration) {
	flashes := m.Flashes(luma)
	for _, beep := range m.Beeps() {
		skew := 1.0
		for _, flash := range flashes {
			if math.Abs(beep-flash) < math.Abs(skew) {
				skew = beep - flash
			}
		}
		if skew != 1 {
			skews = append(skews, time.Duration(skew*float64(time.Second)).Round(time.Millisecond))
		}
	}
	return skews
}
