package file

import (
	"bytes"
	"cmp"
	"io"
)

const (
	asfSignature = "\x30\x26\xb2\x75"
	// asfVideo is the GUID that marks a video stream in the header of a Windows Media file.
	asfVideo = "\xc0\xef\x19\xbc\x4d\x5b\xcf\x11\xa8\xfd\x00\x80\x5f\x5c\x44\x2b"
	// maxTags bounds the ID3 tags in front of the audio. Some programs add one instead of replacing it.
	maxTags = 8
)

// audioFile is a file with one audio track, which only ffmpeg reads. format is ffmpeg's name of the demuxer.
func audioFile(name, format string) *container {
	return &container{format: format, tracks: []*track{{codec: name, stream: "a:0"}}}
}

// openAudioFile recognizes an audio file by its signature, or returns nil.
func openAudioFile(head []byte) *container {
	for _, f := range []struct {
		name, format, signature string
		offset                  int
	}{
		{"WAV", "wav", "WAVE", 8}, {"AIFF", "aiff", "AIF", 8}, {"FLAC", "flac", "fLaC", 0}, {"CAF", "caf", "caff", 0},
		{"AU", "au", ".snd\x00", 0}, {"AMR", "amr", "#!AMR", 0}, {"AC-3", "ac3", "\x0b\x77", 0},
	} {
		if bytes.HasPrefix(head[min(f.offset, len(head)):], []byte(f.signature)) {
			return audioFile(f.name, f.format)
		}
	}
	if bytes.HasPrefix(head, []byte(asfSignature)) && !bytes.Contains(head, []byte(asfVideo)) {
		return audioFile("WMA", "asf")
	}
	return nil
}

// openAudioFrames recognizes MPEG audio and AAC by the header of their first frame, or returns nil.
func openAudioFrames(head []byte) *container {
	switch {
	case len(head) < 2 || head[0] != 0xff || head[1]&0xe0 != 0xe0 || head[1] >= 0xfe: // 0xfffe starts UTF-16 text
		return nil
	case head[1]&0x06 == 0: // ADTS has the layer that MPEG audio reserves
		return audioFile("raw AAC", "aac")
	}
	return audioFile("MP3", "mp3")
}

// openTagged recognizes the audio behind ID3 tags, whose cover art may be longer than headSize.
// It takes unknown content for MP3, because ffmpeg finds the first frame of that after padding.
func openTagged(file *io.SectionReader) (*container, error) {
	const headerSize, hasFooter = 10, 0x10
	head, at := make([]byte, 16), int64(0)
	for range maxTags {
		_, err := file.ReadAt(head, at)
		if isEOF(err) {
			return nil, errTruncated
		}
		if err != nil {
			return nil, err
		}
		if !bytes.HasPrefix(head, []byte("ID3")) {
			break
		}
		var size int64
		for _, b := range head[6:headerSize] {
			size = size<<7 | int64(b&0x7f)
		}
		at += headerSize + size
		if head[5]&hasFooter != 0 {
			at += headerSize
		}
	}
	return cmp.Or(openAudioFile(head), openAudioFrames(head), audioFile("MP3", "mp3")), nil
}
