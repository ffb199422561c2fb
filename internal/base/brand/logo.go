package brand

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"image/png"
	"io"
	"os"
	"path"
)

// The limits of a logo. Every guest downloads it, and every node keeps those of all projects.
const (
	MaxLogoBytes = 64 << 10
	MaxLogoSide  = 2048 // pixels
)

// Logo is a checked image. Its JSON is part of the format projects-2.
type Logo struct {
	Name string `json:"name,omitzero"` // the hash of Data, with the extension of its format
	Data []byte `json:"data,omitzero"`
}

// IsZero reports whether there is none.
func (l Logo) IsZero() bool { return l.Name == "" }

// Type is its media type.
func (l Logo) Type() string { return "image/" + path.Ext(l.Name)[1:] }

// OpenLogo is ReadLogo for a file.
func OpenLogo(name string) (Logo, error) {
	file, err := os.Open(name)
	if err != nil {
		return Logo{}, err
	}
	defer file.Close()

	data, err := io.ReadAll(io.LimitReader(file, MaxLogoBytes+1))
	if err != nil {
		return Logo{}, err
	}
	return ReadLogo(data)
}

// ReadLogo tells the format by the content. Its error names the cause.
func ReadLogo(data []byte) (Logo, error) {
	var format string
	var err error
	switch {
	case bytes.HasPrefix(data, []byte(applePNG)):
		err = unsupported("it is in Apple's variant of PNG, from an iOS app")
	case bytes.HasPrefix(data, []byte("\x89PNG")):
		format, err = "png", checkImage(data, png.DecodeConfig, png.Decode)
	case bytes.HasPrefix(data, []byte("\xff\xd8\xff")):
		format, err = "jpeg", checkImage(data, jpeg.DecodeConfig, jpeg.Decode)
	case len(data) >= 12 && string(data[:4]) == "RIFF" && string(data[8:12]) == "WEBP":
		format, err = "webp", checkWebP(data)
	case bytes.Contains(data, []byte("<svg")):
		return Logo{}, errors.New("it is an SVG, which can contain scripts; export it as a PNG")
	default:
		return Logo{}, errors.New("it is not a PNG, a JPEG or a WebP")
	}

	if len(data) > MaxLogoBytes { // first, because the caller may have cut it
		return Logo{}, fmt.Errorf("it is larger than %d KiB; scale it down", MaxLogoBytes>>10)
	}
	if err != nil {
		return Logo{}, err
	}

	sum := sha256.Sum256(data)
	return Logo{Name: fmt.Sprintf("%x.%s", sum[:16], format), Data: data}, nil
}

var errDamaged = errors.New("the image is damaged or incomplete")

// applePNG begins a file whose first chunk is CgBI. Xcode writes those, and only Safari shows them.
const applePNG = "\x89PNG\r\n\x1a\n\x00\x00\x00\x04CgBI"

// unsupported refuses an image that other programs may open, so that its owner would look in vain for damage.
func unsupported(cause string) error {
	return fmt.Errorf("this kind of image is not supported (%s); export it as a standard PNG", cause)
}

func decodingError(err error) error {
	_, ofJPEG := errors.AsType[jpeg.UnsupportedError](err)
	_, ofPNG := errors.AsType[png.UnsupportedError](err)
	if ofJPEG || ofPNG {
		return unsupported(err.Error())
	}
	return fmt.Errorf("%w (%w)", errDamaged, err)
}

// checkImage decodes the pixels only after it knows their number.
func checkImage(data []byte, describe func(io.Reader) (image.Config, error), decode func(io.Reader) (image.Image, error)) error {
	described, err := describe(bytes.NewReader(data))
	if err != nil {
		return decodingError(err)
	}
	if described.Width > 0 && described.Height == 0 { // a scanner's JPEG may have it in a DNL segment
		return unsupported("its header lacks the height")
	}
	if err := checkSize(described.Width, described.Height); err != nil {
		return err
	}

	if _, err := decode(bytes.NewReader(data)); err != nil {
		return decodingError(err)
	}
	return nil
}

// checkWebP reads the length of the container, and the size in its first chunk (RFC 9649).
func checkWebP(data []byte) error {
	const headers = 30
	if len(data) < headers || int64(binary.LittleEndian.Uint32(data[4:]))+8 > int64(len(data)) {
		return errDamaged
	}

	bits := func(offset, shift, count int) int {
		return int(binary.LittleEndian.Uint32(data[offset:]) >> shift & (1<<count - 1))
	}
	switch chunk := string(data[12:16]); {
	case chunk == "VP8X":
		return checkSize(bits(24, 0, 24)+1, bits(26, 8, 24)+1)
	case chunk == "VP8L" && data[20] == 0x2f:
		return checkSize(bits(21, 0, 14)+1, bits(21, 14, 14)+1)
	case chunk == "VP8 " && string(data[23:26]) == "\x9d\x01\x2a":
		return checkSize(bits(26, 0, 14), bits(26, 16, 14))
	}
	return errDamaged
}

func checkSize(width, height int) error {
	if min(width, height) < 1 {
		return errDamaged
	}
	if max(width, height) > MaxLogoSide {
		return fmt.Errorf("it has %d×%d pixels, and each side may have %d; scale it down", width, height, MaxLogoSide)
	}
	return nil
}
