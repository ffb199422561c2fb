package logx

import (
	"context"
	"log/slog"
	"time"
)

// Line is slog.Logger.LogAttrs for a line of each request. It does not look up its caller, which no format prints.
func Line(logger *slog.Logger, level slog.Level, text string, attrs ...slog.Attr) {
	ctx := context.Background()
	if !logger.Enabled(ctx, level) {
		return
	}

	record := slog.NewRecord(time.Now(), level, text, 0)
	record.AddAttrs(attrs...)
	_ = logger.Handler().Handle(ctx, record) // as slog does
}
