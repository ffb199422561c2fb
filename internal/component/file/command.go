package file

import (
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/fjord-media/fjord/internal/base/reason"
	"github.com/fjord-media/fjord/internal/component"
)

// rateArguments precede the input. They time a raw stream as Fjord does.
func (p *plan) rateArguments() []string {
	if !p.raw {
		return nil
	}
	return []string{"-r", strconv.FormatFloat(p.video.rate, 'g', 8, 64)}
}

// codecArguments convert the tracks that have an obstacle, and copy the others. live selects
// settings that keep up with real time.
func (p *plan) codecArguments(live bool) (args []string) {
	if p.video != nil {
		args = append([]string{"-map", "0:" + p.video.stream}, p.videoArguments(live)...)
	}
	if p.audio == nil {
		return args
	}

	// AAC from a transport stream has no configuration for Matroska's header, and on a pipe ffmpeg cannot add it later.
	copies := p.audio.obstacle == "" && (!live || p.audio.codec == codecOpus)
	if args = append(args, "-map", "0:"+p.audio.stream); copies {
		return append(args, "-c:a", "copy")
	}
	return append(args, "-c:a", "libopus", "-ac", "2")
}

func (p *plan) videoArguments(live bool) []string {
	if p.video.obstacle == "" {
		return []string{"-c:v", "copy"}
	}
	// 4:2:0 needs even sizes. 1,920 pixels a side bound the CPU and the bit rate of a transcoder.
	scale := "scale=trunc(iw/2)*2:trunc(ih/2)*2"
	if live {
		scale = `scale=min(iw\,1920):min(ih\,1920):force_original_aspect_ratio=decrease:force_divisible_by=2`
	}
	args := []string{"-vf", "yadif=deint=interlaced," + scale, "-pix_fmt", "yuv420p", "-g", "60"}
	switch vp8 := p.videoCodec() == codecVP8; {
	case vp8 && live:
		return append(args, "-c:v", "libvpx", "-crf", "10", "-b:v", "2500k", "-auto-alt-ref", "0", "-deadline", "realtime", "-cpu-used", "8", "-lag-in-frames", "0", "-threads", "2")
	case vp8:
		return append(args, "-c:v", "libvpx", "-crf", "10", "-b:v", "2500k", "-auto-alt-ref", "0")
	case live:
		return append(args, "-c:v", "libx264", "-profile:v", "baseline", "-preset", "veryfast", "-maxrate", "4M", "-bufsize", "4M", "-rc-lookahead", "5", "-threads", "2")
	}
	return append(args, "-c:v", "libx264", "-bf", "0")
}

// command is a shell command that converts the file into one that plays without ffmpeg.
func (p *plan) command() string {
	// With "./", ffmpeg takes no name for an option or a protocol.
	input := "./" + path.Clean(p.path)
	output := strings.TrimSuffix(input, path.Ext(input)) + ".converted.mkv"
	words := slices.Concat([]string{"ffmpeg"}, p.rateArguments(), []string{"-i", input}, p.codecArguments(false), []string{output})
	plain := regexp.MustCompile(`^[\w./:=,-]+$`)
	for i, word := range words {
		if !plain.MatchString(word) {
			words[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}

// advice is a cause followed by the command, which ends the text so that it is easy to copy.
func (p *plan) advice(cause string) string {
	return cause + ". Convert it in file_component_sources with: " + p.command()
}

// refusal is the error of Check for a file that ffmpeg could convert.
func (p *plan) refusal(cause string) error {
	return reason.Errorf(component.ErrFileType, "%s", p.advice(cause))
}

// withVideoObstacle returns the plan that would have been made if probing had found an obstacle.
func (p *plan) withVideoObstacle(obstacle string) *plan {
	changed, video := *p, *p.video
	changed.video, video.obstacle = &video, obstacle
	return &changed
}
