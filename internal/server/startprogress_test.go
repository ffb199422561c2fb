package server

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/base/logx/logtest"
)

func TestLongStartLogsItsSteps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log logtest.Buffer
		progress := logStartProgress(t.Context(), slog.New(slog.NewTextHandler(&log, nil)), "quick")
		time.Sleep(time.Second)
		progress.begin("slow")
		time.Sleep(2 * progressPeriod)
		progress.end()
		time.Sleep(time.Minute)
		if text := log.String(); strings.Count(text, "Still starting") != 2 || !strings.Contains(text, "step=slow elapsed=10s") {
			t.Error(text)
		}
	})
}
