package ingest

import "strings"

func videoInput(decoder string) []string {
	// max_pixels bounds the memory that a stream can make the decoder allocate: 8K.
	return []string{"-fpsprobesize", "0", "-copyts", "-threads", "2", "-max_pixels", "35651584", "-f", "ivf", "-c:v", decoder}
}

// videoOutput is Constrained Baseline of at most 1080p, with a keyframe every 2 s. x264 is given a
// frame rate for its level and rate control only: frames keep their timestamps.
func videoOutput() []string {
	return strings.Fields(`-vf scale=min(1920\,iw):min(1080\,ih):force_original_aspect_ratio=decrease:force_divisible_by=2:out_range=tv
		-pix_fmt yuv420p -c:v libx264 -preset superfast -tune zerolatency -profile:v baseline -threads 2 -crf 23 -maxrate 4M -bufsize 4M
		-x264-params fps=30 -force_key_frames expr:isnan(prev_forced_t)+gte(t,prev_forced_t+2) -enc_time_base 1:1000
		-avoid_negative_ts disabled -flvflags no_duration_filesize -f flv`)
}
