package file

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"
	"github.com/thesyncim/gopus/container/ogg"
)

const (
	pageHeader = 27                         // bytes in front of the segment table (RFC 3533 §6)
	maxPage    = pageHeader + 255 + 255*255 // bytes
	maxPacket  = 61440                      // bytes (RFC 7845 §6)
	maxSamples = 5760                       // of a packet: 120 ms (RFC 6716 §3.4)
	maxDamaged = 64                         // pages in a row; each costs a checksum of up to maxPage
	noPage     = "the Ogg page at byte %d is damaged"
)

var (
	errNotOpus    = errors.New("no Ogg file with Opus")
	errPacketSize = fmt.Errorf("an Opus packet has more than %d bytes", maxPacket)
	errDuration   = errors.New("an Opus packet has an invalid duration")
	capture       = []byte("OggS")
)

// oggReader reads the Opus packets of an Ogg file (RFC 7845). It holds one page and one packet
// at most, whereas the library's reader buffers the rest of the file after a damaged page.
type oggReader struct {
	in      *bufio.Reader
	skipped func(error) // is called for damage that the reader skips
	offset  int64
	serial  uint32
	page    *ogg.Page // its unread segments and payload
	packet  []byte
	discard bool // the current packet is the comment header, too long, or incomplete
	tagged  bool // a page of the comment header was read
}

// newOggReader reads the identification header.
func newOggReader(r io.Reader, skipped func(error)) (*oggReader, error) {
	o := &oggReader{in: bufio.NewReaderSize(r, maxPage), skipped: skipped}
	page, err := o.parse()
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if page == nil || !page.IsBOS() {
		return nil, errNotOpus
	}
	if _, err := ogg.ParseOpusHead(page.Payload); err != nil {
		return nil, errNotOpus
	}
	o.serial, o.page = page.SerialNumber, &ogg.Page{PageSequence: page.PageSequence}
	return o, nil
}

// next returns a packet, valid until the next call, and its number of samples at 48 kHz.
// It returns io.EOF after the last one.
func (o *oggReader) next() (packet []byte, samples int64, err error) {
	for {
		for len(o.page.Segments) == 0 {
			if err := o.nextPage(); err != nil {
				return nil, 0, err
			}
		}
		size := int(o.page.Segments[0])
		if !o.discard && len(o.packet)+size > maxPacket {
			o.skipped(errPacketSize)
			o.discard = true
		}
		if !o.discard {
			o.packet = append(o.packet, o.page.Payload[:size]...)
		}
		o.page.Segments, o.page.Payload = o.page.Segments[1:], o.page.Payload[size:]
		if size == 255 {
			continue
		}
		packet, discard := o.packet, o.discard
		o.packet, o.discard = o.packet[:0], false
		if discard || len(packet) == 0 {
			continue
		}
		if samples = opus.PacketDuration2(packet); samples > 0 && samples <= maxSamples {
			return packet, samples, nil
		}
		o.skipped(errDuration) // it could not be paced
	}
}

// nextPage moves to the next intact page of the stream.
func (o *oggReader) nextPage() error {
	if o.page.IsEOS() {
		return io.EOF
	}
	for damaged, first := 0, o.offset; ; {
		page, err := o.parse()
		switch {
		case err != nil:
			return err
		case page == nil:
			if damaged++; damaged > maxDamaged {
				return fmt.Errorf(noPage+", and so are the next %d", first, maxDamaged)
			}
			o.skipped(fmt.Errorf(noPage, o.offset))
			if err := o.resync(); err != nil {
				return err
			}
		case page.SerialNumber == o.serial:
			if damaged > 0 || !page.IsContinuation() || len(o.packet) == 0 {
				o.packet, o.discard = o.packet[:0], page.IsContinuation()
			}
			if !o.tagged {
				o.tagged, o.discard = true, o.discard || bytes.HasPrefix(page.Payload, []byte("OpusTags"))
			}
			o.page = page
			return nil
		}
	}
}

// parse consumes a page, or returns nil if no intact one starts here.
func (o *oggReader) parse() (*ogg.Page, error) {
	data, err := o.in.Peek(maxPage)
	if len(data) == 0 || err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	page, size, err := ogg.ParsePage(data)
	if err != nil {
		return nil, nil
	}
	o.skip(size)
	return page, nil
}

// resync skips to the next capture pattern.
func (o *oggReader) resync() error {
	o.skip(1)
	for {
		data, err := o.in.Peek(maxPage)
		if at := bytes.Index(data, capture); at >= 0 {
			o.skip(at)
			return nil
		}
		if err != nil {
			return err
		}
		o.skip(len(data) - len(capture) + 1)
	}
}

func (o *oggReader) skip(buffered int) {
	_, _ = o.in.Discard(buffered) // cannot fail
	o.offset += int64(buffered)
}
