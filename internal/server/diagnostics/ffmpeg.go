package diagnostics

import (
	"context"
	"strings"

	"github.com/fjord-media/fjord/internal/wire/overview"
)

// ffmpegProblems are warnings, because calls and audio recordings work without ffmpeg.
func ffmpegProblems(_ context.Context, s *Reporter) (list []overview.Problem) {
	add := func(text string) {
		list = append(list, overview.Problem{
			Severity: overview.SeverityWarning, Kind: overview.KindFFmpeg, Text: text,
			Fix: "Install a complete build of ffmpeg, such as Debian's, or set FJ_FFMPEG to the path of one.",
		})
	}
	faults := s.in.FFmpeg.Faults()
	if faults.Encoder != nil {
		add("No video can be composed or transcoded, because " + strings.TrimSuffix(faults.Encoder.Error(), ".") + ".")
	}
	for _, codec := range faults.Decoders {
		add("Videos in the codec " + codec + " cannot be composed or transcoded, because ffmpeg has no decoder for it.")
	}
	return list
}
