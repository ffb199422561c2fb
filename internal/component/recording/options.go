package recording

import (
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// Options are those of a recording. Their JSON is part of the format parts-2.
type Options struct {
	component.Output
	component.Encoding
	Credentials *store.Credentials `json:"credentials"`
	PathPrefix  string             `json:"pathPrefix,omitempty"`
	Format      string             `json:"format,omitempty"`
	Compose     bool               `json:"compose,omitempty"`
	MeetingFile bool               `json:"meetingFile,omitempty"`
	Host        bool               `json:"host,omitempty"` // see component.HostOption

	// These need MeetingFile.
	ParticipantFiles bool              `json:"participantFiles"`
	StopWhenEmpty    bool              `json:"stopWhenEmpty"`
	Container        string            `json:"container,omitempty"`
	AudioCodec       string            `json:"audioCodec,omitempty"`
	FilePath         string            `json:"filePath,omitempty"`
	ImagePrefix      string            `json:"imagePrefix,omitempty"`
	ImageInterval    component.Seconds `json:"imageInterval,omitempty"`
	ImageWidth       int               `json:"imageWidth,omitempty"`
	ImageHeight      int               `json:"imageHeight,omitempty"`
}

// OptionsOf adds the defaults.
func OptionsOf(given component.Options) Options {
	return component.Decode(given, Options{ParticipantFiles: true, StopWhenEmpty: true})
}

// ComposesVideo reports whether a recording with these options runs a composer.
func ComposesVideo(given component.Options) bool { return OptionsOf(given).composesVideo() }

func (o Options) composes() bool      { return (o.Compose || o.MeetingFile) && !o.CopiesTrack() }
func (o Options) composesVideo() bool { return o.composes() && !o.AudioOnly }
func (o Options) usesOpus() bool      { return o.AudioCodec == "opus" || o.isOgg() }
func (o Options) isOgg() bool         { return o.AudioOnly && o.Container != "mp4" }

// playable reports whether the format is one that players open, and not Fishjam's.
func (o Options) playable() bool { return o.Format == "mp4" || o.Format == "webm" }
