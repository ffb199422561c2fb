package segments

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/component/storage/spool"

	"github.com/fjord-media/fjord/internal/component"
	"github.com/fjord-media/fjord/internal/component/storage/store"
	"github.com/fjord-media/fjord/internal/testkit"
)

func forEachPolicy(t *testing.T, test func(*testing.T, *egressLab)) {
	for name, p := range map[string]policy{
		"usual": {}, "without conditions": {ignoresConditions: true}, "only PutObject": {putOnly: true},
		"Ceph": {bareETags: true}, "Ceph with only PutObject": {bareETags: true, putOnly: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := unstartedLab(t, true)
			l.bucket.policy = p
			test(t, l)
		})
	}
}

func TestReturningRunLeavesTheFinalPlaylist(t *testing.T) {
	forEachPolicy(t, func(t *testing.T, a *egressLab) {
		a.begin(component.Saved{}, false)
		a.send(2)
		b := a.takeOver(2 * time.Second)
		b.send(2)
		final := b.end()

		a.rejoin(b)
		a.send(5)
		a.finish(nil)
		last, _ := a.awaitUploads()

		a.expect("all.m3u8", "0 1 - - b4 b5 .")
		a.expect("live.m3u8", "1 - - b4 b5 .")
		a.expectFiles("0 1 - - b4 b5 .", "0 1 2 3 4 5 6 .")
		if last.Problem != final.Problem || last.Segments != 6 {
			t.Errorf("it has changed the result: %+v", last)
		}
	})
}

// No other node responds, so only the store can tell.
func TestStoreDecidesBetweenTwoRuns(t *testing.T) {
	for _, p := range []policy{{}, {ignoresConditions: true}} {
		for _, firstSurvives := range []bool{true, false} {
			a := unstartedLab(t, true)
			a.bucket.policy = p
			a.begin(component.Saved{}, false)
			a.send(2)
			b := a.takeOver(time.Second)
			if p.ignoresConditions {
				a.members = Members{Count: 2, Down: 1}
			}

			b.send(1)
			a.send(4)
			a.expect("all.m3u8", "0 1 - b3")
			b.send(1)

			a.members = Members{Count: 2}
			a.rejoin(b)
			survivor, want := b, "0 1 2 b3 b4 b5 ."
			if firstSurvives {
				survivor, want = a, "0 1 2 b3 b4 - 6 ." // the audio of b4 may last into 5
				a.collectFrom(b)
			} else {
				b.collectFrom(a)
			}
			survivor.send(1)
			survivor.expect("all.m3u8", strings.NewReplacer("2", "-", " .", "").Replace(want))

			survivor.end()
			a.expect("all.m3u8", want)
			a.expectFiles(want, "3 4 5 .")
			if _, _, files := a.record.Load().get(); !strings.HasPrefix(files[0].Note, "two nodes have recorded") {
				t.Errorf("no overlap is named: %+v", files)
			}
		}
	}
}

func TestRunThatCannotReadWaitsForTheOtherNodes(t *testing.T) {
	for _, c := range []struct {
		name    string
		members Members
		since   func(*egressLab) *time.Time
		wait    time.Duration
	}{
		{"after a pause", Members{Count: 2, Down: 1}, func(l *egressLab) *time.Time { return &l.wokeAt }, reconnectTime},
		{"in a minority", Members{Count: 3, Down: 2}, func(l *egressLab) *time.Time { return &l.minoritySince }, minorityTime},
	} {
		a := unstartedLab(t, true)
		a.bucket.policy = policy{putOnly: true}
		a.begin(component.Saved{}, false)
		a.send(1)

		a.members, a.lookedAt = c.members, time.Now().Add(-time.Minute)
		a.mayList(t.Context())
		a.send(2)
		a.expect("all.m3u8", "0")
		if _, err := a.step(t.Context()); a.bucket.objects["part_00002.m4s"] == nil || !errors.Is(err, errCutOff) {
			t.Errorf("%s: it withholds its segments, or does not say why it waits: %v", c.name, err)
		}

		*c.since(a) = time.Now().Add(-c.wait)
		a.publishAll()
		a.expect("all.m3u8", "0 1 2")
	}
}

func TestEndedEgressLeavesANameThatALaterRequestHasAskedFor(t *testing.T) {
	forEachPolicy(t, func(t *testing.T, a *egressLab) {
		a.begin(component.Saved{}, false)
		a.send(1)
		a.cut(2)
		a.leave()
		a.bucket.set(func() { a.bucket.contested = true })

		later := a.otherNode("b")
		later.nextEgress()
		later.begin(component.Saved{}, false)
		later.send(3)
		later.end()

		a.record.Load().standing.Taken = func(context.Context) []string { return []string{a.upload.KeyID("out/all.m3u8")} }
		last, _ := a.abandon()
		a.expect("all.m3u8", "b3 b4 b5 .")
		a.expect("live.m3u8", "b3 b4 b5 .")
		a.expect(last.Location, "0 1 2 .")
	})
}

// Nothing stops the first run here, so the second must have left a copy.
func TestRunBehindAPartitionCannotLoseTheOthersSegments(t *testing.T) {
	a := unstartedLab(t, true)
	a.bucket.policy = policy{putOnly: true}
	a.begin(component.Saved{}, false)
	a.send(1)

	b := a.takeOver(0)
	b.members.Down = 1
	b.send(2)
	b.end()
	a.send(1)

	a.rejoin(b)
	a.leave()
	a.abandon()
	a.expect("all.m3u8", "0 1 .")
	a.expectFiles("0 1 .", "0 b1 b2 .")
}

func TestRunContinuesWhenItsSuccessorHasDied(t *testing.T) {
	a := newEgressLab(t, true)
	a.send(1)
	b := a.takeOver(0)
	b.send(1)
	a.rejoin(b)

	for _, want := range []string{"0 b1", "0 1 2"} {
		a.askedAt = time.Time{}
		a.yielded = true
		a.send(1)
		a.expect("all.m3u8", want)
		a.rival.since = time.Now().Add(-time.Minute)
	}
	a.end()
	a.expect("all.m3u8", "0 1 2 .")
}

func TestAbandonedRunEndsItsPlaylists(t *testing.T) {
	forEachPolicy(t, func(t *testing.T, l *egressLab) {
		l.begin(component.Saved{}, false)
		l.send(3)
		l.leave()

		if last, _ := l.abandon(); last.Stage != component.Ended || last.Segments != 3 || last.Problem != "" {
			t.Errorf("%+v", last)
		}
		l.expect("all.m3u8", "0 1 2 .")
		l.expect("live.m3u8", "0 1 2 .")
	})
}

func TestNodeInAMinorityEndsNoEgress(t *testing.T) {
	l := newEgressLab(t, true)
	l.send(1)
	l.leave()

	l.members = Members{Count: 2, Down: 1}
	if last, _ := l.abandon(); last.Stage != component.Active || len(l.kind.Leftovers.Rooms()) != 1 {
		t.Errorf("%+v", last)
	}

	l.record.Load().standing.Stopped = true
	if !l.runs.KnowsOfEnd("tag") {
		t.Error("it waits although a request has stopped the egress")
	}
}

func TestAbandonedRunLeavesALaterEgress(t *testing.T) {
	a := newEgressLab(t, true)
	a.send(1)
	a.cut(1)
	a.leave()
	a.bucket.set(func() { a.bucket.contested = true })

	later := a.otherNode("b")
	later.at += time.Hour
	later.nextEgress()
	later.begin(component.Saved{}, false)
	later.send(2)

	last, _ := a.abandon()
	a.expect("all.m3u8", "b3602 b3603")
	if last.Stage != component.Ended || !strings.HasSuffix(last.Location, "/all_until_00001.m3u8") {
		t.Errorf("%+v", last)
	}
}

func TestPlaylistEndsWhenTheDiskWorksAgain(t *testing.T) {
	l := newEgressLab(t, false)
	l.send(2)

	playlist := filepath.Join(l.Resources, store.ExportFolder, "out/all.m3u8")
	if err := errors.Join(os.Remove(playlist), os.Mkdir(playlist, 0o755)); err != nil {
		t.Fatal(err)
	}
	l.finish(component.ErrNoDiskSpace)
	testkit.Within(t, time.Minute, "an attempt fails", func() bool { return l.kind.Uploads.Failing() > 0 })

	if err := os.Remove(playlist); err != nil {
		t.Fatal(err)
	}
	last, _ := l.awaitUploads()
	text, _ := os.ReadFile(playlist)
	if last.Stage != component.Ended || last.Err != nil || last.Segments != 2 || !strings.HasSuffix(string(text), endList) {
		t.Errorf("%+v\n%s", last, text)
	}
}

func TestStoreThatRefusesReplacementsGetsEverySegment(t *testing.T) {
	for _, p := range []policy{{createOnly: true}, {createOnly: true, putOnly: true}} {
		l := unstartedLab(t, true)
		l.bucket.policy = p
		for _, want := range []string{"0 1 2 .", "3 4 5 ."} { // the second egress finds the names taken
			l.nextEgress()
			l.begin(component.Saved{}, false)
			l.send(3)
			if problem := l.seat.Problem().Current; !strings.HasPrefix(problem, errRefused.Error()) || slices.ContainsFunc(l.list, entry.waits) {
				t.Errorf("%+v: the problem is %q, and the segments are %+v", p, problem, l.list)
			}

			last := l.end()
			l.expect(last.Location, want)
			l.expect(last.LiveLocation, want)
			if last.Err != nil || last.Problem != "the playlist has another name, because "+errRefused.Error() {
				t.Errorf("%+v: %+v", p, last)
			}
		}
	}
}

func TestEgressOfARoomKeepsAnEarlierRecording(t *testing.T) {
	test := func(t *testing.T, l *egressLab) {
		var locations []string
		for _, names := range [][2]string{{"all", "part"}, {"all", "part"}, {"other", "part"}, {"all", "other"}} {
			l.options[component.KeepExistingOption], l.options["playlist"], l.options["segmentPrefix"] = true, "out/"+names[0]+".m3u8", names[1]
			l.nextEgress()
			l.begin(component.Saved{}, false)
			l.send(1)
			l.move(nil)
			l.collectOnce()
			l.send(1)
			locations = append(locations, l.end().Location)
		}

		for i, location := range locations {
			l.expect(location, fmt.Sprintf("%d %d .", 2*i, 2*i+1))
		}
		if strings.HasSuffix(locations[0], "/all.m3u8") == l.bucket.policy.putOnly {
			t.Errorf("the first is at %s", locations[0])
		}
	}

	forEachPolicy(t, test)
	t.Run("only PutObject, without conditions", func(t *testing.T) {
		t.Parallel()
		l := unstartedLab(t, true)
		l.bucket.policy = policy{putOnly: true, ignoresConditions: true}
		test(t, l)
	})
}

func TestRequestReplacesAnEndedEgress(t *testing.T) {
	forEachPolicy(t, func(_ *testing.T, l *egressLab) {
		for _, want := range []string{"0 1 .", "2 3 ."} {
			l.nextEgress()
			l.begin(component.Saved{}, false)
			l.send(2)
			l.end()
			l.expect("all.m3u8", want)
			l.expect("live.m3u8", want)
		}
		if first := string(l.bucket.objects["part_00000.m4s"]); first != "media 0" {
			t.Errorf("the first segment is now %q", first)
		}
	})
}

func TestNodesKeepToTheirOwnNumbers(t *testing.T) {
	var all []string // so many that some have the same hash
	for i := range slots {
		all = append(all, fmt.Sprintf("fjord-%02d@host", i))
	}
	large := map[string][]string{}
	for _, self := range all {
		large[self] = all
	}

	for name, views := range map[string]map[string][]string{
		"one knows of a death": {"a": {"a", "b", "c"}, "c": {"a", "c"}},
		"each is alone":        {"a": nil, "b": nil, "c": nil},
		"a large cluster":      large,
	} {
		taken := map[int]bool{}
		for self, names := range views {
			members := Members{Count: len(names), Slot: SlotOf(self, names)}
			c := catalog{state: egressState{Next: 2000, Contested: true}, runs: Runs{Members: func() Members { return members }}}
			for range 2500 {
				taken[c.takeNumber()] = true
			}
		}

		if len(taken) != 2500*len(views) {
			t.Errorf("%s: %d nodes have taken %d numbers", name, len(views), len(taken))
		}
	}
}

func TestRenamedEgressGetsNoLivePlaylistUnasked(t *testing.T) {
	c := catalog{Playlist: "all.m3u8", state: egressState{Renamed: true, Zero: 1}}
	if names := c.names(); names.Live != "" || names.Playlist != "all_19700101000000001.m3u8" {
		t.Errorf("%+v", names)
	}
}

func TestNextRunSendsNoStoredInitSegment(t *testing.T) {
	l := unstartedLab(t, true)
	l.bucket.policy = policy{createOnly: true}
	l.begin(component.Saved{}, false)
	l.send(1)
	l.cut(1)

	l.move(nil)
	l.collectOnce()
	l.publishAll()
	if l.bucket.objects["part_00001.m4s"] == nil {
		t.Errorf("the segments are %+v", l.list)
	}
}

func TestFurtherPlaylistAvoidsANameThatTheStoreKeeps(t *testing.T) {
	a := unstartedLab(t, true)
	a.bucket.policy, a.bucket.objects["all_until_00001.m3u8"] = policy{createOnly: true}, []byte("of last week")
	a.begin(component.Saved{}, false)
	a.send(1)
	b := a.takeOver(0)
	b.send(1)
	b.end()

	a.rejoin(b)
	a.cut(1)
	a.leave()
	a.abandon()
	a.expectFiles("0 b1 .", "0 1 .")
}

func TestRunCollectsNoSegmentsOfAnotherFormat(t *testing.T) {
	l := newEgressLab(t, true)
	other := manifest{Layout: layout{Transport: true}, Series: entries{{number: 5, duration: 1000}}.pack()}
	if _, err := l.merge(other); !errors.Is(err, spool.ErrConflict) {
		t.Error(err)
	}
}

// The sample is a playlist of the component c in its term 5. See docs/develop/formats.md.
func TestStoredPlaylistNamesItsWriter(t *testing.T) {
	text, err := os.ReadFile("../../../testdata/formats/segments-3/all.m3u8")
	if err != nil {
		t.Fatal(err)
	}

	l := newEgressLab(t, true)
	l.bucket.objects["all.m3u8"] = text
	found, err := l.inspect(t.Context(), "out/all.m3u8")
	for term, want := range map[int64]bool{4: false, 5: true} {
		l.state.Term = term
		if err != nil || l.isOwn(found) != want {
			t.Errorf("in the term %d: %+v, %v", term, found, err)
		}
	}
}

// The clocks of the nodes differ, so only what the store shows may decide.
func TestSucceededRunRevivesNoDeletedPlaylist(t *testing.T) {
	a := newEgressLab(t, true)
	a.send(2)
	b := a.takeOver(0)
	b.send(1)
	b.end()

	a.rejoin(b)
	a.record.Load().standing.Updated = 1
	a.bucket.set(func() { delete(a.bucket.objects, "all.m3u8") })
	a.cut(1)
	a.leave()
	a.abandon()
	if text := a.bucket.objects["all.m3u8"]; text != nil {
		t.Errorf("it has written %s", text)
	}
}

func TestConclusionEndsThePlaylistOfASuccessorThatHasFallenSilent(t *testing.T) {
	a := newEgressLab(t, true)
	a.send(1)
	a.takeOver(0).send(1)
	a.members = Members{Count: 3, Down: 1}

	c := &conclusion{catalog: a.catalog}
	if _, err := c.attempt(t.Context()); !errors.Is(err, errSucceeded) {
		t.Fatalf("while the other run may still write: %v", err)
	}

	c.rival.since, c.unsure = time.Now().Add(-time.Minute), false
	if _, err := c.attempt(t.Context()); err != nil {
		t.Fatal(err)
	}
	a.expect("all.m3u8", "0 .")
}

func TestRunThatWasContinuedReportsNoEndAfterARestart(t *testing.T) {
	for _, continued := range []bool{true, false} {
		l := newEgressLab(t, true)
		l.send(1)

		attempt, err := l.kind.Runs.Conclusion(l.upload, store.Entry{Component: "c", Webhook: receipt{Egress: "tag"}.text(), Continued: continued})
		if err != nil {
			t.Fatal(err)
		}

		text, err := attempt(t.Context())
		var got receipt
		if err != nil || json.Unmarshal([]byte(text), &got) != nil || got.OnlyFiles != continued {
			t.Errorf("continued: %t, receipt: %s, %v", continued, text, err)
		}
	}
}

func TestSucceededRunThatCannotReadLeavesALaterEgress(t *testing.T) {
	a := unstartedLab(t, true)
	a.bucket.policy = policy{putOnly: true}
	a.begin(component.Saved{}, false)
	a.send(2)
	b := a.takeOver(0)
	b.send(1)
	b.end()

	later := a.otherNode("c")
	later.nextEgress()
	later.begin(component.Saved{}, false)
	later.send(1)
	later.end()

	a.rejoin(b)
	standing := &a.record.Load().standing
	standing.Updated, standing.Taken = 1, func(context.Context) []string { return []string{a.upload.KeyID("out/all.m3u8")} }
	a.cut(1)
	a.leave()
	a.abandon()
	a.expect("all.m3u8", "c2 .")
}

func TestRunLooksAtThePlaylistAfterAPauseIfTheStoreHasNoConditions(t *testing.T) {
	a := unstartedLab(t, true)
	a.bucket.policy = policy{ignoresConditions: true}
	a.begin(component.Saved{}, false)
	a.send(1)
	a.takeOver(0).send(1)

	a.lookedAt = time.Now().Add(-time.Minute)
	a.mayList(t.Context())
	a.send(1)
	a.expect("all.m3u8", "0 b1")
}
