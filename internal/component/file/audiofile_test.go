package file

import (
	"bytes"
	"io"
	"strings"
	"testing"
)

func TestAudioFilesAreRecognized(t *testing.T) {
	const mp3, aac = "\xff\xfb\x90\x00", "\xff\xf1\x50\x80"
	tag, cover := "ID3\x04\x00\x00\x00\x00\x00\x02ab", "ID3\x03\x00\x00\x00\x20\x00\x00"+strings.Repeat("c", 2*headSize)
	for name, c := range map[string]struct{ start, want string }{
		"WAV":                   {"RIFF\x00\x00\x00\x00WAVE", "wav"},
		"MP3":                   {mp3, "mp3"},
		"AAC":                   {aac, "aac"},
		"MP3 behind zeros":      {"\x00\x00\x00\x00" + mp3, "mp3"},
		"padded MP3":            {tag + "\x00\x00" + mp3, "mp3"},
		"AAC behind two tags":   {tag + tag + aac, "aac"},
		"AAC behind a footer":   {"ID3\x04\x00\x10\x00\x00\x00\x003DI\x04\x00\x10\x00\x00\x00\x00" + aac, "aac"},
		"FLAC behind cover art": {cover + "fLaC", "flac"},
		"WMA":                   {asfSignature, "asf"},
		"WMV":                   {asfSignature + asfVideo, "does not read Windows Media"},
		"only a part of a tag":  {cover[:100], "truncated"},
		"UTF-16 text":           {"\xff\xfeh\x00", "not video or audio"},
	} {
		data := append([]byte(c.start), make([]byte, 32)...)
		p, err := newPlan(io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data))), request{path: "a.mp3"})
		if err != nil && (!strings.Contains(c.want, " ") && c.want != "truncated" || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v", name, err)
		}
		if err == nil && (p.format != c.want || p.video != nil || p.obstacles() == "") {
			t.Errorf("%s: the format is %s, and the obstacles are %q", name, p.format, p.obstacles())
		}
	}
}
