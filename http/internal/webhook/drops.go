package webhook

import (
	"log/slog"
	"sync"
	"time"

	"github.com/fjord-media/fjord/internal/base/run"
	"github.com/fjord-media/fjord/internal/room"
)

// dropReport is how long dropped events are counted before the log has their number.
const dropReport = time.Minute

// dropLog tells of dropped events in two lines a minute at most: the first one at
// once, and then how many there were.
type dropLog struct {
	log *slog.Logger

	mu    sync.Mutex
	count int
	timer *time.Timer
	ended bool // nothing is logged any more
}

// add counts an event, and names it at debug level.
func (d *dropLog) add(hook room.Webhook) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.ended {
		return
	}
	which := []any{"url", originOf(hook.URL), "room_id", string(hook.Room), "webhook_id", hook.ID}
	if d.count++; d.count > 1 {
		d.log.Debug("Dropped another webhook", which...)
		return
	}
	d.timer = run.Timer(dropReport, run.EndNode, d.report)
	d.log.Warn("Webhook notifications are dropped: they exceed FJ_EVENT_LOG_SIZE or FJ_EVENT_RETENTION, or the node stops", which...)
}

// report logs how many there were, and begins anew.
func (d *dropLog) report() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.tell()
}

// end logs how many there were, and takes no more.
func (d *dropLog) end() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ended = true
	d.tell()
}

func (d *dropLog) tell() {
	if d.count == 0 {
		return
	}
	d.timer.Stop()
	d.log.Warn("Webhook notifications were dropped", slog.Int("count", d.count))
	d.count = 0
}
