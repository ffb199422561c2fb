package file

import (
	"bytes"
	"errors"
	"io"
	"path"
	"slices"
	"strings"
)

// headSize is how many bytes decide the type of a file.
const headSize = 256 << 10

var (
	errEmpty   = errors.New("the file is empty")
	errUnknown = errors.New("the file's content is not video or audio in a known format")
)

// namedAsMedia reports whether a user would expect a file to play. It only selects the text of an error.
func namedAsMedia(name string) bool {
	const extensions = ".264 .265 .3gp .aac .ac3 .avi .flac .flv .h264 .h265 .hevc .m2ts .m3u8 .m4a .m4v .mka .mkv .mov .mp3 .mp4 " +
		".mpeg .mpg .mts .oga .ogg .ogv .opus .ts .wav .webm .wmv"
	return slices.Contains(strings.Fields(extensions), strings.ToLower(path.Ext(name)))
}

// foreignError names a media format that has to be converted first.
type foreignError string

func (e foreignError) Error() string { return "Fjord does not read " + string(e) + " files" }

// detect recognizes a file by its content and reads its headers.
func detect(file *io.SectionReader) (*container, error) {
	head := make([]byte, min(headSize, file.Size()))
	if _, err := io.ReadFull(fromStart(file), head); err != nil {
		return nil, err
	}
	switch {
	case len(head) == 0:
		return nil, errEmpty
	case bytes.HasPrefix(head, capture):
		return openOgg(file)
	case bytes.HasPrefix(head, []byte("\x1a\x45\xdf\xa3")):
		return openMatroska(file)
	case len(head) >= 8 && slices.Contains([]string{"ftyp", "moov", "mdat", "wide", "free", "skip"}, string(head[4:8])):
		return openMP4(file)
	case bytes.HasPrefix(head, []byte("ID3")):
		return openTagged(file)
	}
	if c := openAudioFile(head); c != nil {
		return c, nil
	}
	if name := foreignFormat(head); name != "" {
		return nil, foreignError(name)
	}
	// These two may be cut out of a live stream, so they need not start at byte 0.
	if stride := tsStride(head); stride > 0 {
		return openTS(file, stride)
	}
	if c := openRaw(head); c != nil {
		return c, nil
	}
	if c := openAudioFrames(bytes.TrimLeft(head, "\x00")); c != nil { // a removed tag may leave padding
		return c, nil
	}
	return nil, errUnknown
}

func foreignFormat(head []byte) string {
	for _, f := range []struct {
		name, signature string
		offset          int
	}{
		{"AVI", "AVI ", 8}, {"FLV", "FLV\x01", 0}, {"IVF", "DKIF", 0}, {"GIF", "GIF8", 0}, {"Y4M", "YUV4MPEG2", 0},
		{"MXF", "\x06\x0e\x2b\x34", 0}, {"Windows Media", asfSignature, 0},
		{"MPEG program stream", "\x00\x00\x01\xba", 0}, {"raw MPEG-2 video", "\x00\x00\x01\xb3", 0},
	} {
		if bytes.HasPrefix(head[min(f.offset, len(head)):], []byte(f.signature)) {
			return f.name
		}
	}
	return ""
}
