// Package rtsp brings the picture and the sound of a camera into a room (RFC 2326).
package rtsp

import (
	"context"
	"log/slog"
	"maps"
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

type options struct {
	SourceURI         string `json:"sourceUri"`
	RTPPort           int    `json:"rtpPort"`
	ReconnectDelay    int    `json:"reconnectDelay"` // in milliseconds
	KeepAliveInterval int    `json:"keepAliveInterval"`
	PierceNAT         bool   `json:"pierceNat"`
	Transport         string `json:"transport"`
	Fingerprint       string `json:"certificateFingerprint"`
}

func optionsOf(given component.Options) options {
	return component.Decode(given, options{RTPPort: defaultPort, ReconnectDelay: defaultDelay, KeepAliveInterval: 15000, PierceNAT: true})
}

// Check implements component.Kind.
func (Kind) Check(given component.Options) (map[string]any, error) {
	o := optionsOf(given)
	source, err := parse(o.SourceURI)
	if given.LacksSecret() {
		source.shown = "********"
	} else if err != nil {
		return nil, err
	}
	properties := map[string]any{
		"sourceUri": source.shown, "rtpPort": o.RTPPort, "reconnectDelay": o.ReconnectDelay, "keepAliveInterval": o.KeepAliveInterval, "pierceNat": o.PierceNAT,
		"transport": o.Transport, "certificateFingerprint": o.Fingerprint,
	}
	maps.DeleteFunc(properties, func(_ string, value any) bool { return value == "" }) // Fishjam's responses lack the last two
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
func (k Kind) Run(ctx context.Context, s *component.Seat, given component.Options) error {
	if given.LacksSecret() {
		<-ctx.Done()
		return nil
	}

	o := optionsOf(given)
	source, err := parse(o.SourceURI)
	if err != nil {
		return err
	}
	c := &camera{
		source: source, seat: s, transcoders: k.Transcoders,
		port: o.RTPPort, transport: o.Transport, fingerprint: o.Fingerprint,
	}
	c.tracks = ingest.NewSource(device, s, k.Transcoders, c.redact)
	s.Go("watchdog", c.tracks.Watchdog.Run)
	for {
		err := c.attempt(ctx)
		if ctx.Err() != nil {
			return nil
		}
		wait := time.Duration(min(o.ReconnectDelay, math.MaxInt32)) * time.Millisecond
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
