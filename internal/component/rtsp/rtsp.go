// Package rtsp brings the picture and the sound of a camera into a room (RFC 2326).
package rtsp

import (
	"context"
	"log/slog"
	"math"
	"time"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/media/ffmpeg"
	"github.com/fjord-media/fjord/internal/component/media/ingest"
)

const (
	device ingest.Device = "camera"

	defaultPort  = 20000 // and the next one, for UDP
	defaultDelay = 15000 // ms between two attempts
)

// Kind is the component type "rtsp".
type Kind struct{ Transcoders *ffmpeg.Transcoders }

// Check implements component.Kind.
func (Kind) Check(o component.Options) (map[string]any, error) {
	source, err := parse(o.Text("sourceUri"))
	if err != nil {
		return nil, err
	}
	properties := map[string]any{
		"sourceUri": source.shown, "rtpPort": o.Or("rtpPort", defaultPort), "reconnectDelay": o.Or("reconnectDelay", defaultDelay),
		"keepAliveInterval": o.Or("keepAliveInterval", 15000), "pierceNat": o["pierceNat"] == nil || o.Is("pierceNat"),
	}
	for _, name := range []string{"transport", "certificateFingerprint"} { // Fishjam's responses lack them
		if value := o.Text(name); value != "" {
			properties[name] = value
		}
	}
	return properties, nil
}

// camera is a source, whose tracks stay published while it is away.
type camera struct {
	source
	seat        *component.Seat
	tracks      *ingest.Source
	transcoders *ffmpeg.Transcoders
	port        int
	transport   string // "tcp", "udp", or else both
	fingerprint string // of the certificate to trust
}

// Run implements component.Kind.
func (k Kind) Run(ctx context.Context, s *component.Seat, o component.Options) error {
	source, err := parse(o.Text("sourceUri"))
	if err != nil {
		return err
	}
	c := &camera{
		source: source, seat: s, transcoders: k.Transcoders,
		port: o.Or("rtpPort", defaultPort), transport: o.Text("transport"), fingerprint: o.Text("certificateFingerprint"),
	}
	c.tracks = ingest.NewSource(device, s, k.Transcoders, c.redact)
	s.Go("watchdog", c.tracks.Watchdog.Run)
	for {
		err := c.attempt(ctx)
		if ctx.Err() != nil {
			return nil
		}
		wait := time.Duration(min(o.Or("reconnectDelay", defaultDelay), math.MaxInt32)) * time.Millisecond
		err = c.redact(err)
		c.tracks.Watchdog.Disconnected(err)
		s.Log().Warn("camera is not there", "host", c.host(), "reason", err, slog.Duration("next_try_in", wait))
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(max(wait, 100*time.Millisecond)):
		}
	}
}
