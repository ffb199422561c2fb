package brand

import (
	"bytes"
	"fmt"
	"image"
	"image/jpeg"
	"image/png"
	"math"
	"os"
	"strings"
	"testing"
)

func TestColorsAsUsersTypeThem(t *testing.T) {
	for _, text := range []string{"#abc", "#AABBCC", "aabbcc", "ABC", ` "#aabbcc" `, "#abc;\r"} {
		if got, err := ReadColor(text); got != "#aabbcc" {
			t.Errorf("%q reads as %q: %v", text, got, err)
		}
	}
	for _, text := range []string{"", "red", "#abcd", "#aabbccdd", "#ggg", "rgb(1,2,3)", "#abc;color:red", "äb"} {
		if got, err := ReadColor(text); err == nil {
			t.Errorf("%q reads as %q", text, got)
		}
	}
}

// hue is in radians. Its error grows as the chroma shrinks, because channels have 8 bits.
func hue(c Color) (angle, chroma float64) {
	v := c.channels()
	x, y := v[0]-(v[1]+v[2])/2, math.Sqrt(3)/2*(v[1]-v[2])
	return math.Atan2(y, x), math.Hypot(x, y)
}

func TestEveryColorBecomesReadable(t *testing.T) {
	if got := Color("#767676").contrast("#ffffff"); math.Abs(got-4.54) > 0.005 {
		t.Fatalf("the lightest gray that WCAG allows on white has the contrast %v", got)
	}

	for i := range 1 << 12 {
		given, _ := ReadColor(fmt.Sprintf("%03x", i))
		for _, c := range []struct{ got, page, panel Color }{{given.OnLight(), "#f6f7f9", "#ffffff"}, {given.OnDark(), "#14171a", "#1e2327"}} {
			before, after := min(given.contrast(c.page), given.contrast(c.panel)), min(c.got.contrast(c.page), c.got.contrast(c.panel))
			if after < 4.5 || (before >= 4.5 && c.got != given) || (before < 4.5 && after > 4.7) {
				t.Fatalf("%s on %s becomes %s, with the contrast %v", given, c.page, c.got, after)
			}

			want, wantChroma := hue(given)
			got, chroma := hue(c.got)
			if wantChroma > 0 && math.Abs(math.Remainder(got-want, 2*math.Pi)) > 1.0/255/chroma {
				t.Fatalf("%s has another hue than %s", c.got, given)
			}
		}
	}
}

func TestTitles(t *testing.T) {
	if got, err := ReadTitle(" Clínica\n<A> "); got != "Clínica <A>" {
		t.Errorf("it reads as %q: %v", got, err)
	}
	for text, cause := range map[string]string{strings.Repeat("é", 81): "81 characters", "a\x1b": "control", "\xe9": "UTF-8"} {
		if _, err := ReadTitle(text); !strings.Contains(fmt.Sprint(err), cause) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

// logos has a file of 33×17 pixels in each format, and one of 2049×17.
func logos(t testing.TB) (small, wide map[string][]byte) {
	t.Helper()
	of := func(width int) map[string][]byte {
		var asPNG, asJPEG bytes.Buffer
		picture := image.NewGray(image.Rect(0, 0, width, 17))
		_, _ = png.Encode(&asPNG, picture), jpeg.Encode(&asJPEG, picture, nil) // buffers take all
		files := map[string][]byte{"png": asPNG.Bytes(), "jpeg": asJPEG.Bytes()}

		for _, kind := range []string{"lossy", "lossless", "alpha"} {
			data, err := os.ReadFile(fmt.Sprintf("testdata/%s-%d.webp", kind, width))
			if err != nil {
				t.Fatal(err)
			}
			files["webp "+kind] = data
		}
		return files
	}
	return of(33), of(MaxLogoSide + 1)
}

func TestLogos(t *testing.T) {
	refuses := func(name string, data []byte, cause string) {
		t.Helper()
		if _, err := ReadLogo(data); !strings.Contains(fmt.Sprint(err), cause) {
			t.Errorf("%s: %v, want %q", name, err, cause)
		}
	}

	small, wide := logos(t)
	for name, data := range small {
		if logo, err := ReadLogo(data); err != nil || logo.Type() != "image/"+strings.Fields(name)[0] {
			t.Errorf("%s reads as %q: %v", name, logo.Name, err)
		}
		refuses(name, wide[name], "2049×17 pixels")
		refuses(name, data[:len(data)-14], "damaged")
		refuses(name, append(data, make([]byte, MaxLogoBytes)...), "larger than 64 KiB")
	}
	refuses("SVG", []byte(`<?xml version="1.0"?><svg/>`), "SVG")
	refuses("GIF", []byte("GIF89a"), "not a PNG")
	refuses("nothing", nil, "not a PNG")
}

func FuzzReadLogo(f *testing.F) {
	small, _ := logos(f)
	for _, data := range small {
		f.Add(data)
	}

	f.Fuzz(func(t *testing.T, data []byte) {
		if logo, err := ReadLogo(data); (err == nil) == logo.IsZero() || len(logo.Data) > MaxLogoBytes {
			t.Errorf("%q with %d bytes: %v", logo.Name, len(logo.Data), err)
		}
	})
}
