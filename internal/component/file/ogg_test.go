package file

import (
	"bytes"
	"errors"
	"io"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/thesyncim/gopus/container/ogg"
)

const (
	opusHead = "OpusHead\x01\x02\x00\x00\x80\xbb\x00\x00\x00\x00\x00"
	opusTags = "OpusTags\x00\x00\x00\x00\x00\x00\x00\x00"
)

func page(flags byte, segments []byte, payload string) []byte {
	return (&ogg.Page{HeaderType: flags, SerialNumber: 7, Segments: segments, Payload: []byte(payload)}).Encode()
}

func packetPage(packet string) []byte { return page(0, ogg.BuildSegmentTable(len(packet)), packet) }

func headPage() []byte { return page(ogg.PageFlagBOS, []byte{byte(len(opusHead))}, opusHead) }

// longPacket spans so many full pages, and one more.
func longPacket(start string, pages int) []byte {
	full, payload := bytes.Repeat([]byte{255}, 255), start+strings.Repeat("x", 255*255-len(start))
	return slices.Concat(page(0, full, payload), bytes.Repeat(page(ogg.PageFlagContinuation, full, payload), pages-1), page(ogg.PageFlagContinuation, []byte{1}, "x"))
}

func readAll(r io.Reader) (packets []string, skipped, err error) {
	o, err := newOggReader(r, func(err error) { skipped = err })
	for err == nil {
		var packet []byte
		if packet, _, err = o.next(); err == nil {
			packets = append(packets, string(packet))
		}
	}
	return packets, skipped, err
}

// peak notes the largest heap while a file is read.
type peak struct {
	io.Reader
	reads int
	most  uint64
}

func (p *peak) Read(b []byte) (int, error) {
	if p.reads++; p.reads%100 == 1 {
		p.most = max(p.most, heap())
	}
	return p.Reader.Read(b)
}

func heap() uint64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// TestOggSkipsDamage: the packets around 20 MB of damage are played, in bounded memory.
func TestOggSkipsDamage(t *testing.T) {
	wrongSum := packetPage("\xfcx")
	wrongSum[len(wrongSum)-1]++
	for name, c := range map[string]struct {
		tags, middle []byte
		cause        string
	}{
		"no damage":      {},
		"cover art":      {tags: longPacket(opusTags, 300)},
		"wrong checksum": {middle: append(wrongSum, make([]byte, 20<<20)...), cause: "page at byte 121 is damaged"},
		"endless packet": {middle: longPacket("\xfc", 300), cause: "more than 61440 bytes"},
		"no duration":    {middle: packetPage("\xff\x00"), cause: "invalid duration"},
		"lost start":     {middle: page(ogg.PageFlagContinuation, []byte{2}, "\xfcx")},
	} {
		if c.tags == nil {
			c.tags = packetPage(opusTags)
		}
		long := "\xfc" + strings.Repeat("b", 300)
		in := &peak{Reader: bytes.NewReader(slices.Concat(headPage(), c.tags, packetPage("\xfca"), c.middle,
			page(0, []byte{255}, long[:255]), page(ogg.PageFlagContinuation|ogg.PageFlagEOS, []byte{46}, long[255:])))}
		before := heap()
		packets, skipped, err := readAll(in)
		if !slices.Equal(packets, []string{"\xfca", long}) || !errors.Is(err, io.EOF) {
			t.Errorf("%s: %d packets, %v", name, len(packets), err)
		}
		if (skipped == nil) != (c.cause == "") || skipped != nil && !strings.Contains(skipped.Error(), c.cause) {
			t.Errorf("%s: skipped: %v", name, skipped)
		}
		if in.most > before+1<<20 {
			t.Errorf("%s: holds %d bytes", name, in.most-before)
		}
	}
}

func TestOggGivesUp(t *testing.T) {
	for cause, data := range map[string][]byte{
		"no Ogg file with Opus": page(ogg.PageFlagBOS, []byte{7}, "\x01vorbis"),
		"so are the next 64":    append(headPage(), bytes.Repeat(capture, 1<<20)...),
	} {
		if _, _, err := readAll(bytes.NewReader(data)); !strings.Contains(err.Error(), cause) {
			t.Errorf("%v, want %s", err, cause)
		}
	}
}

// FuzzOgg reads the input as a file, and as pages with valid checksums: a byte of flags, the
// number of segments, and their sizes.
func FuzzOgg(f *testing.F) {
	f.Add(slices.Concat(headPage(), packetPage(opusTags), packetPage("\xfca")))
	f.Add([]byte("\x00\x02\x03\xff\x01\x01\x05\x04\x01\x00"))
	f.Fuzz(func(t *testing.T, data []byte) {
		pages := headPage()
		for rest := data; len(rest) >= 2 && len(pages) < 1<<18; {
			segments, size := rest[2:min(len(rest), 2+int(rest[1]))], 0
			for _, s := range segments {
				size += int(s)
			}
			pages = append(pages, page(rest[0]&7, segments, strings.Repeat(string(rest[:1]), size))...)
			rest = rest[2+len(segments):]
		}
		for _, file := range [][]byte{data, pages, slices.Concat(headPage(), data, pages)} {
			packets, _, _ := readAll(bytes.NewReader(file))
			if size := len(strings.Join(packets, "")); size > len(file) || slices.ContainsFunc(packets, func(p string) bool { return p == "" || len(p) > maxPacket }) {
				t.Errorf("%d packets with %d bytes from %d bytes", len(packets), size, len(file))
			}
		}
	})
}
