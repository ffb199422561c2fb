package audit

import (
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/base/logx/logtest"
)

// counted is the number of requests for which the lines stand.
func counted(book *logtest.Book) (n int) {
	for _, line := range book.All() {
		_, text, _ := strings.Cut(line, "omitted=")
		omitted, _ := strconv.Atoi(text) // 0 if the line has none
		n += 1 + omitted
	}
	return n
}

func TestEveryRefusalIsCounted(t *testing.T) {
	for what, end := range map[string]func(*Log){"a pause": func(*Log) { time.Sleep(countDelay) }, "a stop": (*Log).Flush} {
		synctest.Test(t, func(t *testing.T) {
			const rounds, seconds = 5000, 5
			var book logtest.Book
			l := New(slog.New(&book))
			for range rounds {
				time.Sleep(seconds * time.Second / rounds)
				l.Write(Entry{Status: http.StatusUnauthorized})
				l.Write(Entry{Key: "key", Status: http.StatusForbidden})
			}
			end(l)
			synctest.Wait()

			most := 2 * (refusalBurst + seconds*(refusalRate+1) + 1)
			if lines, n := len(book.All()), counted(&book); n != 2*rounds || lines > most {
				t.Errorf("after %s, %d lines count %d refusals", what, lines, n)
			}
		})
	}
}

func TestLongIDDoesNotHideTheAction(t *testing.T) {
	var book logtest.Book
	New(slog.New(&book)).Write(Entry{Target: "/room/" + strings.Repeat("x", 700) + "/invitation", Status: http.StatusCreated})
	if len(book.Containing("/invitation")) != 1 {
		t.Error(book.All())
	}
}
