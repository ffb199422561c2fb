package hls

import (
	"os"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/spool"
)

// Duration is how long a stored stream plays, or 0 if its playlist is unreadable. files has the paths of
// its files by their names.
func Duration(files map[string]string) (sum time.Duration) {
	text, _ := os.ReadFile(files[spool.MediaName])
	segments, _ := readPlaylist(string(text))
	for _, s := range segments {
		sum += s.length()
	}
	return sum
}
