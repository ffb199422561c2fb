package segments

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/spool"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/storage/store"
)

// reconnectPoll is how often a conclusion looks whether the nodes that are down have returned.
const reconnectPoll = 250 * time.Millisecond

// conclusion stores what a run has left, and the playlists with their ends. The last run of an egress uses the
// requested names. Any other keeps what only it has recorded under second names.
type conclusion struct {
	*catalog
	continued bool // the egress may still run on another node
	unsure    bool // so another run may have succeeded this one without its knowledge
	rival     silence

	receipt receipt
}

// Conclusion is store.Options.Conclusion.
func (r *Runs) Conclusion(up *store.Upload, e store.Entry) (store.Conclusion, error) {
	text, err := os.ReadFile(filepath.Join(up.Folder(), spool.ManifestName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	m, err := readManifest(text)
	if err != nil {
		return nil, err
	}

	found := &catalog{layout: m.Layout, runs: *r, component: e.Component, tag: EgressOf(e), upload: up, local: e.Local, ended: m.Ended}
	found.restore(m.egressState)
	if text, err := os.ReadFile(filepath.Join(up.Folder(), fillerName)); err == nil {
		_ = json.Unmarshal(text, &found.filler) // without one, the result names the gaps
	}

	// Without a tag or a term, nothing can tell whether the run was the last.
	c := &conclusion{catalog: found, continued: e.Continued || found.tag == "" || m.Term == 0, unsure: true}
	c.state.Contested = true
	if !m.Ended {
		c.state.Problem = component.JoinProblems(c.state.Problem, errInterrupted.Error())
	}
	return c.attempt, nil
}

// attempt is a store.Conclusion.
func (c *conclusion) attempt(ctx context.Context) (string, error) {
	if c.unsure {
		c.awaitMembers(ctx)
	}
	c.unsure = true // after a failure

	c.wokeAt = time.Time{}
	standing := c.runs.standing(ctx, c.tag, c.component, true)
	c.receipt = receipt{Egress: c.tag, Term: c.state.Term, OnlyFiles: c.continued || succeeds(standing, c.state.Term)}
	line, _ := c.arranged()
	if len(line) == 0 {
		return c.receipt.text(), nil
	}

	c.describe(line, c.names().Playlist, c.names().Live)
	err := c.store(ctx, standing)
	if err != nil {
		_ = c.writeManifest() // a restart repeats less
	}
	return c.receipt.text(), err
}

func (c *conclusion) awaitMembers(ctx context.Context) {
	for began := time.Now(); c.runs.Members().Down > 0 && time.Since(began) < reconnectTime && ctx.Err() == nil; {
		if succeeds(c.runs.standing(ctx, c.tag, c.component, false), c.state.Term) {
			return
		}
		time.Sleep(reconnectPoll)
	}
}

func (c *conclusion) arranged() (line entries, further []entries) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.arrange()
}

func (c *conclusion) store(ctx context.Context, standing component.Standing) error {
	found, err := c.inspect(ctx, c.names().Playlist)
	if err != nil {
		return fmt.Errorf("read %s: %w", c.names().Playlist, err)
	}
	if c.receipt.OnlyFiles {
		return c.storeSucceeded(ctx, standing, found)
	}

	line, _ := c.arranged()
	isOwnEnd := bytes.Equal(found.text, c.names().fullText(line.closed(), true))
	isForeign := found.text != nil && !c.isEarlier(found) && (found.hasEnded() || cmp.Or(found.writer, c.component) != c.component)
	isLater := found.begun > line.end() || c.hasLostName(ctx, standing)
	if (isForeign && !isOwnEnd) || isLater {
		return c.storeBeside(ctx, "the playlist has another name, because another run or egress has written the requested one")
	}

	if found.writer == c.component && found.term > c.state.Term {
		if c.runs.Members().Down > 0 && !c.rival.isStale(found.version, c.layout) { // that run may be on such a node
			return errSucceeded
		}
		c.state.Term = found.term
	}
	return c.storeRequested(ctx)
}

// storeSegments returns the final playlist's entries. It also stores the further playlists.
func (c *conclusion) storeSegments(ctx context.Context) (entries, error) {
	line, further := c.arranged()
	for _, e := range slices.Concat(line, slices.Concat(further...)) {
		if e.stored {
			continue
		}
		if err := c.storeSegment(ctx, e); err != nil {
			return nil, fmt.Errorf("upload %s: %w", c.key(c.names().segmentName(e)), err)
		}
	}

	line, further = c.arranged()
	for _, list := range further {
		note := fmt.Sprintf("two nodes have recorded %s from %s, and a further playlist has the other recording", seconds(list.end()-list[0].begun), dateOf(list[0].begun))
		if _, err := c.storeFurther(ctx, list, component.File{Note: note}); err != nil {
			return nil, err
		}
	}
	return line, nil
}

// storeRequested ends the egress under its requested names, or under second ones if the store refuses those.
func (c *conclusion) storeRequested(ctx context.Context) error {
	line, err := c.storeSegments(ctx)
	if err != nil {
		return err
	}
	if c.state.Contested && !c.local && c.runs.Members().Down > 0 { // the store may let a run on such a node replace the playlist
		if _, err := c.storeFurther(ctx, line, component.File{Size: c.state.Size, Spare: true}); err != nil {
			return err
		}
	}

	full := store.Object{Key: c.names().Playlist, Data: c.names().fullText(line.closed(), true)}
	err = c.replace(ctx, full.Key, full.Data)
	if errors.Is(err, errTaken) {
		c.state.Renamed = true
		return c.storeRequested(ctx)
	}

	key, err := c.orSecondKey(ctx, full, err)
	if err != nil {
		return err
	}
	var notes []string
	if key != full.Key {
		notes = append(notes, "the playlist has another name, because "+errRefused.Error())
	}

	live, err := c.endLive(ctx)
	if err != nil {
		return err
	}
	c.describe(line, key, live, notes...)
	c.addFile(line, key, component.File{Size: c.state.Size})
	return nil
}

// endLive returns the key of the live playlist with its end, or "" if that belongs to another run.
func (c *conclusion) endLive(ctx context.Context) (key string, _ error) {
	names := c.names()
	listed := c.list.only(func(e entry) bool { return e.stored && !e.skipped })
	if names.Live == "" || len(listed) == 0 {
		return "", nil
	}

	_, omitted := c.listed()
	live := store.Object{Key: names.Live, Data: names.liveText(listed, omitted, true)}
	err := c.replace(ctx, live.Key, live.Data)
	if errors.Is(err, errSucceeded) {
		return "", nil
	}
	return c.orSecondKey(ctx, live, err)
}

// orSecondKey takes the result of a playlist's upload, and returns the key that has the playlist. That is
// its second key if the store has refused the first, or if that is taken.
func (c *conclusion) orSecondKey(ctx context.Context, playlist store.Object, err error) (key string, _ error) {
	if store.Refused(err) || errors.Is(err, errTaken) {
		playlist.Key = c.names().secondKey(playlist.Key)
		err = c.sendNew(ctx, playlist, true)
	}

	if err != nil {
		return "", fmt.Errorf("upload %s: %w", playlist.Key, err)
	}
	return playlist.Key, nil
}

// storeBeside ends the egress without touching a requested name.
func (c *conclusion) storeBeside(ctx context.Context, note string) error {
	c.state.Apart = true
	line, err := c.storeSegments(ctx)
	if err != nil {
		return err
	}

	key, err := c.storeFurther(ctx, line, component.File{Size: c.state.Size, Note: note})
	if err == nil {
		c.describe(line, key, "", note)
	}
	return err
}

// storeSucceeded keeps what the final playlist lacks. It ends the requested playlists only if this run has left
// them open, and no other run will end them.
func (c *conclusion) storeSucceeded(ctx context.Context, standing component.Standing, found finding) error {
	names := c.names()
	line, further := c.arranged()
	isKept := func(e entry) bool { return e.filler || (e.stored && (c.tag == "" || names.isIn(found.text, e))) }
	if isCovered := !c.isOwn(found) || c.tag == ""; isCovered && len(further) == 0 && len(line.only(isKept)) == len(line) {
		return nil
	}

	isElsewhere := standing.Location != "" && standing.Location != c.upload.Location(names.Playlist)
	hasEnded := standing.Stage == component.Ended
	wroteLast := found.unreadable && c.state.Wrote != 0 && !c.hasLostName(ctx, standing) && (isElsewhere || time.UnixMilli(c.state.Wrote).UnixNano() > standing.Updated)
	endsRequested := (hasEnded || isElsewhere) && (c.isOwn(found) || wroteLast)

	c.state.Apart = c.state.Apart || !endsRequested
	line, err := c.storeSegments(ctx)
	if err != nil {
		return err
	}

	kept := component.File{Size: c.state.Size, Note: fmt.Sprintf("another playlist has what one node has recorded until %s", dateOf(line.end()))}
	if endsRequested {
		err := c.replace(ctx, names.Playlist, names.fullText(line.closed(), true))
		if err != nil && !store.Refused(err) && !errors.Is(err, errSucceeded) {
			return fmt.Errorf("upload %s: %w", names.Playlist, err)
		}
		if _, err := c.endLive(ctx); err != nil {
			return err
		}
		if err == nil && isElsewhere {
			c.addFile(line, names.Playlist, kept)
			return nil
		}
	}

	key, err := c.storeFurther(ctx, line, kept)
	if err == nil {
		c.upload.Log().Warn("Another run has continued an egress without some segments of this node. They are stored with a playlist of their own", "playlist", key)
	}
	return err
}

// storeFurther stores a playlist under a second name, and adds it to the result.
func (c *conclusion) storeFurther(ctx context.Context, list entries, file component.File) (key string, _ error) {
	names := c.names()
	o := store.Object{Key: names.untilKey(list), Data: names.fullText(list.closed(), true)}

	err := c.sendNew(ctx, o, false)
	if errors.Is(err, store.ErrChanged) {
		err = errTaken
	}

	key, err = c.orSecondKey(ctx, o, err)
	if err == nil {
		c.addFile(list, key, file)
	}
	return key, err
}

func (c *conclusion) addFile(list entries, key string, f component.File) {
	f.Name, f.Location, f.Segments = key, c.upload.Location(key), len(list)
	f.Began, f.Duration = time.UnixMilli(list[0].begun).UnixNano(), int64(list.closed().duration())
	c.receipt.Files = append(c.receipt.Files, f)
}

// describe puts a playlist into the receipt.
func (c *conclusion) describe(line entries, key, live string, notes ...string) {
	isMissing := func(e entry) bool { return !e.filler && !e.stored && !c.hasFiles(e) }
	if missing := len(slices.Concat(c.list, c.aside).only(isMissing)); missing > 0 {
		notes = append(notes, fmt.Sprintf("%d segments are missing, because an earlier node has not handed them over", missing))
	}

	r := &c.receipt
	r.Problem = component.JoinProblems(slices.Concat(notes, []string{c.state.Problem}, line.gapNotes())...)
	r.Segments, r.Size, r.Duration, r.Began = len(line), c.state.Size, int64(line.closed().duration()), time.UnixMilli(line[0].begun).UnixNano()
	r.Location, r.LiveLocation = c.upload.Location(key), ""
	if live != "" {
		r.LiveLocation = c.upload.Location(live)
	}
}
