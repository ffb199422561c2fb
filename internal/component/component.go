package component

import (
	"context"
	"time"

	"github.com/fjord-media/fjord/internal/rules/roomerr"
)

// Grace is how long a component may take to end once it is told to: to write what it has.
// One that takes longer is left behind.
const Grace = 3 * time.Second

// Kind is a type of component.
type Kind interface {
	// Check refuses options that cannot work, before there is a component, and says what
	// the room shows of it. It returns within 2 s, also if it asks a server.
	Check(Options) (properties map[string]any, err error)
	// Run is the component. It returns nil when its work is done, and soon when ctx is
	// done; an error or a panic is a crash.
	Run(ctx context.Context, s *Seat, o Options) error
}

// Admit decides about a new component, after Check. It is not called for one that moves or is restored.
// It calls the kind's optional method CheckNew, and then reserves a place in the kind's Quota, so that
// simultaneous requests cannot exceed that. Call cancel if the component is not added after all.
func Admit(ctx context.Context, k Kind, id string, o Options) (cancel func(), err error) {
	if checker, ok := unwrap(k).(newChecker); ok {
		if err := checker.CheckNew(ctx, o); err != nil {
			return nil, err
		}
	}
	if limited, ok := k.(quotaKind); ok && limited.counts(o) {
		return limited.quota.reserve(id)
	}
	return func() {}, nil
}

type newChecker interface {
	CheckNew(context.Context, Options) error
}

// Overwrites calls the optional method Overwrites of a kind. That reports whether a new component
// may replace the files of another one of its kind in the same room.
func Overwrites(k Kind, room string, o, other Options) bool {
	writer, ok := unwrap(k).(fileWriter)
	return ok && writer.Overwrites(room, o, other)
}

type fileWriter interface {
	Overwrites(room string, o, other Options) bool
}

// Errors of Check.
var (
	ErrFileNotFound      = roomerr.New("file_not_found", 404, "", "file does not exist")
	ErrFilePath          = roomerr.New("invalid_file_path", 400, "", "file path leads out of the folder of sources")
	ErrFileType          = roomerr.New("unsupported_file_type", 400, "", "unsupported file type")
	ErrTranscoderLimit   = roomerr.New("transcoder_limit", 400, "", "no transcoder is free")
	ErrFramerate         = roomerr.New("invalid_framerate", 400, "", "invalid framerate")
	ErrFramerateForAudio = roomerr.New("framerate_for_audio", 400, "", "audio has no framerate")
	ErrSourceURI         = roomerr.New("invalid_source_uri", 400, "", "invalid source URI")
	ErrStreamURL         = roomerr.New("invalid_stream_url", 400, "", "invalid stream URL")
	ErrNoFFmpeg          = roomerr.New("no_ffmpeg", 400, "", "an option needs ffmpeg")
	ErrNoDiskSpace       = roomerr.New("no_disk_space", 503, "", "not enough disk space")
	ErrCompositionLimit  = roomerr.New("composition_limit", 503, "", "the node composes as many videos as FJ_MAX_COMPOSITIONS allows")
	ErrRegistrar         = roomerr.New("invalid_registrar", 400, "", "invalid address of the registrar")
	ErrSIPCredentials    = roomerr.New("invalid_sip_credentials", 400, "", "invalid username or password for the registrar")
	ErrNoCredentials     = roomerr.New("no_s3_credentials", 400, "", "no credentials for S3")
	ErrTwoCredentials    = roomerr.New("two_s3_credentials", 400, "", "credentials for S3 in the request and in the environment")
	ErrS3Settings        = roomerr.New("invalid_s3_settings", 400, "", "invalid storage settings")
	ErrTwoPrefixes       = roomerr.New("two_s3_prefixes", 400, "", "a path prefix for S3 in the request and in the environment")
)

// RestoredOption is true in Kind.Check for a component that moves or is restored. No server's refusal or
// silence may end or delay that one.
const RestoredOption = "restored"

// RoomOption has the room's id in Kind.Check, see Options.Room.
const RoomOption = "checkedRoom"

// Waiting is a property that is true while a component only waits for publishers to return.
// A new component of its type replaces it.
const Waiting = "waiting"

// Event is what a component tells the room's owner.
type Event int

// Playable says that players can begin.
const Playable Event = 0
