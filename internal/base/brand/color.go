package brand

import (
	"encoding/hex"
	"errors"
	"math"
	"strings"
)

// Color has the form #rrggbb in lower case, or is empty.
type Color string

// minContrast is what WCAG 2 asks of text at level AA.
const minContrast = 4.5

// ReadColor takes three or six hexadecimal digits, with or without # and quotes. Its error names the cause.
func ReadColor(text string) (Color, error) {
	digits := strings.ToLower(strings.TrimPrefix(strings.Trim(text, " \t\r\n\"';"), "#"))
	if len(digits) == 3 {
		digits = string([]byte{digits[0], digits[0], digits[1], digits[1], digits[2], digits[2]})
	}

	channels, err := hex.DecodeString(digits)
	if err != nil || len(channels) != 3 {
		return "", errors.New("it is not 3 or 6 hexadecimal digits, such as #0a7 or #00aa77")
	}
	return Color("#" + digits), nil
}

// OnLight is the color, darkened until it is readable on the backgrounds of the light call page.
func (c Color) OnLight() Color { return c.readable(0, "#f6f7f9", "#ffffff") }

// OnDark is the color, lightened until it is readable on the backgrounds of the dark call page.
func (c Color) OnDark() Color { return c.readable(1, "#14171a", "#1e2327") }

// readable moves the lightness of HSL toward a limit, and keeps the hue and the saturation.
func (c Color) readable(limit float64, page, panel Color) Color {
	const steps = 512
	own := c.channels()
	lightness := (max(own[0], own[1], own[2]) + min(own[0], own[1], own[2])) / 2
	maxChroma := func(l float64) float64 { return 1 - math.Abs(2*l-1) }

	for step := 1.0; step <= steps && min(c.contrast(page), c.contrast(panel)) < minContrast; step++ {
		next := lightness + (limit-lightness)*step/steps
		scale := maxChroma(next) / max(maxChroma(lightness), 1e-9) // black and white have no chroma

		var channels [3]byte
		for i, v := range own {
			channels[i] = byte(math.Round(255 * (next + (v-lightness)*scale)))
		}
		c = Color("#" + hex.EncodeToString(channels[:]))
	}
	return c
}

// channels are red, green and blue from 0 to 1.
func (c Color) channels() (channels [3]float64) {
	values, _ := hex.DecodeString(strings.TrimPrefix(string(c), "#")) // ReadColor has checked it
	for i := range min(len(values), len(channels)) {
		channels[i] = float64(values[i]) / 255
	}
	return channels
}

func (c Color) contrast(other Color) float64 {
	a, b := c.luminance()+0.05, other.luminance()+0.05
	return max(a, b) / min(a, b)
}

func (c Color) luminance() (sum float64) {
	weights := [3]float64{0.2126, 0.7152, 0.0722}
	for i, v := range c.channels() {
		linear := v / 12.92
		if v > 0.04045 {
			linear = math.Pow((v+0.055)/1.055, 2.4)
		}
		sum += weights[i] * linear
	}
	return sum
}
