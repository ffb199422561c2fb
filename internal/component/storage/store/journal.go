package store

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/fjord-media/fjord/internal/base/durable"
	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/rules/project"
)

// A journal says where the files of its directory go. The first is upload.json. A persistent
// stream that begins while that one is pending gets upload-2.json, and so on.
const (
	journalStem    = "upload"
	progressSuffix = ".progress"
	maxJournalSize = 1 << 20
)

var journalPattern = regexp.MustCompile(`^upload(-[0-9]+)?\.json$`)

// journalVersion is the version of the journal's format: see docs/develop/formats.md.
const journalVersion = 6

// Entry is the content of a journal.
type Entry struct {
	Version   int       `json:"version"`
	Room      string    `json:"room"`
	Component string    `json:"component,omitempty"`
	Kind      string    `json:"kind"` // type of component
	Began     time.Time `json:"began"`
	Prefix    string    `json:"prefix"` // of the keys in the bucket
	Keep      bool      `json:"keep"`   // the files stay on disk, in a directory that streams share
	// Local recordings have no bucket. Their journal lets a restarted node report them.
	Local bool `json:"local,omitempty"`
	// Mirror is a directory below Options.Root with hard links to the files.
	Mirror    string    `json:"mirror,omitempty"`
	Selection Selection `json:"selection,omitzero"`
	Headers   Headers   `json:"headers,omitzero"`
	// Alternative is to Name.Second what Selection.To is to Name.Key.
	Alternative string `json:"alternative,omitempty"`
	// Target is given by a request; nil: that of the node's environment.
	Target  *Target `json:"target"`
	Webhook string  `json:"-"`                // see Outcome
	Sealed  []byte  `json:"sealed,omitempty"` // secrets

	Closed    bool   `json:"closed,omitempty"`    // the component has finished its files
	Failure   string `json:"failure,omitempty"`   // why the recording is incomplete
	Problem   string `json:"problem,omitempty"`   // see Outcome
	Continued bool   `json:"continued,omitempty"` // see Outcome
	Migrated  bool   `json:"migrated,omitempty"`  // from version 1
}

// secrets are the sealed fields of an Entry. Version 1 sealed the bare secret access key.
type secrets struct {
	SecretAccessKey string `json:"secretAccessKey,omitempty"`
	SessionToken    string `json:"sessionToken,omitempty"`
	Webhook         string `json:"webhook,omitempty"`
	GoogleAccount   string `json:"googleAccount,omitempty"`
}

func (e Entry) inGoogle() bool { return e.Target != nil && e.Target.Google != nil }

// label binds the secrets to the access key.
func (e Entry) label() string {
	if e.Target == nil {
		return ""
	}
	return e.Target.AccessKeyID
}

// journalsIn lists the paths of a directory's journals.
func journalsIn(folder string) (journals []string) {
	entries, _ := os.ReadDir(folder)
	for _, e := range entries {
		if journalPattern.MatchString(e.Name()) {
			journals = append(journals, filepath.Join(folder, e.Name()))
		}
	}
	return journals
}

// Pending reports whether a directory has a recording that is running or not yet uploaded.
func Pending(folder string) bool { return len(journalsIn(folder)) > 0 }

// ProblemIn is what the journals of a directory say that its files lack.
func ProblemIn(folder string) (problem string) {
	for _, journal := range journalsIn(folder) {
		text, _ := os.ReadFile(journal)           // its upload may just have ended
		e, _ := parseEntry(bytes.NewReader(text)) // the upload reports an invalid one
		problem = component.JoinProblems(problem, e.Failure, e.Problem)
	}
	return problem
}

// FindJournals lists the journals below some directories of root that no running node holds.
func FindJournals(root string, folders ...string) (journals []string, first error) {
	for _, folder := range folders {
		// The separator makes WalkDir follow a folder that is a symbolic link.
		_ = filepath.WalkDir(filepath.Join(root, folder)+string(filepath.Separator), func(name string, d fs.DirEntry, err error) error {
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				first = cmp.Or(first, err)
			} else if err == nil && d.Type().IsRegular() && journalPattern.MatchString(d.Name()) && !Held(filepath.Dir(name)) {
				journals = append(journals, name)
			}
			return nil
		})
	}
	return journals, first
}

// Errors of entries.
var (
	errVersion     = errors.New("the journal is of a newer version")
	errEnvironment = errors.New("the node has no credentials for S3 any more: set FJ_S3_BUCKET and the others again")
)

// write stores the entry, sealed with the current key.
func (up *Upload) write() error {
	e := up.entry
	e.Version, e.Sealed = journalVersion, nil
	s := secrets{Webhook: e.Webhook}
	if e.Target != nil {
		s.SecretAccessKey, s.SessionToken = e.Target.SecretAccessKey, e.Target.SessionToken
	}
	if e.inGoogle() {
		s.GoogleAccount = e.Target.Google.Account
	}
	if s != (secrets{}) {
		text, _ := json.Marshal(s)
		var err error
		if e.Sealed, err = up.uploads.keys.seal(text, e.label()); err != nil {
			return err
		}
	}
	text, err := json.Marshal(e)
	if err == nil {
		err = durable.WriteFile(up.journal, text, 0o600)
	}
	if err != nil {
		return fmt.Errorf("journal: %w", err)
	}
	return nil
}

// parseEntry reads a journal, leaving its secrets sealed.
func parseEntry(r io.Reader) (e Entry, err error) {
	if err := json.NewDecoder(io.LimitReader(r, maxJournalSize)).Decode(&e); err != nil {
		return Entry{}, fmt.Errorf("journal: %w", err)
	}
	switch {
	case e.Version > journalVersion:
		return e, errVersion
	case e.Version < 1:
		return e, errors.New("journal: no version")
	case e.Selection.Only != "" && e.Selection.Only != filepath.Base(e.Selection.Only):
		return e, errors.New("journal: the selected file is not in its directory")
	case e.Mirror != "" && (!filepath.IsLocal(e.Mirror) || strings.Count(filepath.Clean(e.Mirror), string(filepath.Separator)) != 2):
		return e, errors.New("journal: mirror is not the directory of a recording") // it is deleted after the upload
	}
	return e, nil
}

// read loads the entry. stale reports that it should be written again: it is of version 1, or
// sealed with a key that the operator may soon remove.
func (up *Upload) read() (stale bool, err error) {
	f, err := os.Open(up.journal)
	if err != nil {
		return false, fmt.Errorf("journal: %w", err)
	}
	defer f.Close()
	if up.entry, err = parseEntry(f); err != nil {
		return false, err
	}
	e := &up.entry
	if info, err := f.Stat(); err == nil && e.Version == 1 {
		e.Migrated, e.Began = true, info.ModTime()
	}
	if e.Target == nil && len(e.Sealed) == 0 {
		return e.Version == 1, nil
	}
	if e.Target != nil && e.Target.AccessKeyID == "" && len(e.Sealed) == 0 { // anonymous
		return false, nil
	}
	text, stale, err := up.uploads.keys.open(e.Sealed, e.label())
	s := secrets{SecretAccessKey: string(text)}
	switch own := up.uploads.options.Environment; {
	case err == nil && e.Version > 1:
		s = secrets{}
		if err := json.Unmarshal(text, &s); err != nil {
			return false, fmt.Errorf("journal: %w", err)
		}
	case err == nil:
	case e.Target == nil:
		up.Log().Warn("The webhook of a recording will not be called", "reason", err)
	case own != nil && project.Of(e.Room) == "" && !e.inGoogle() && own.AccessKeyID == e.Target.AccessKeyID && own.Endpoint == e.Target.Endpoint:
		s = secrets{SecretAccessKey: own.SecretAccessKey, SessionToken: own.SessionToken}
	default:
		return false, err
	}
	if e.Webhook = s.Webhook; e.Target != nil {
		e.Target.SecretAccessKey, e.Target.SessionToken = s.SecretAccessKey, s.SessionToken
	}
	if e.inGoogle() {
		e.Target.Google = &Google{Account: s.GoogleAccount, urls: up.uploads.options.Google}
	}
	return stale || e.Version == 1, nil
}

// copyPlaylists gives an upload of version 1 playlists of its own, before another stream is
// added to the shared ones.
func (up *Upload) copyPlaylists() error {
	entries, err := os.ReadDir(up.Folder())
	for _, e := range entries {
		if err != nil || !strings.HasSuffix(e.Name(), ".m3u8") {
			continue
		}
		var text []byte
		if text, err = os.ReadFile(filepath.Join(up.Folder(), e.Name())); err == nil {
			err = durable.WriteFile(filepath.Join(up.Folder(), up.Playlist(e.Name())), text, 0o644)
		}
	}
	return err
}

// target is the bucket of the entry.
func (up *Upload) target() (Target, error) {
	switch own := up.uploads.options.Environment; {
	case up.entry.Target != nil:
		return up.uploads.opened(*up.uploads.Guarded(up.entry.Room, up.entry.Target)), nil
	case own != nil:
		return *own, nil
	}
	return Target{}, errEnvironment
}
