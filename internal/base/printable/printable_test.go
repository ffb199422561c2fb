package printable

import "testing"

func TestText(t *testing.T) {
	for given, want := range map[string]string{
		"Zoë 电话":        "Zoë 电话",
		"a\x1b[2J\r\nb": "a [2J  b",
		"a\u202eb":      "a b",
		"a\xffb":        "a\ufffdb",
	} {
		if got := Text(given); got != want {
			t.Errorf("%q becomes %q, want %q", given, got, want)
		}
	}
}
