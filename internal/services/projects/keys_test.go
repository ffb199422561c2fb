package projects

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/state/nodes"
	"github.com/fjord-media/fjord/internal/state/roster"
)

func (n *testNode) expectSecret(t *testing.T, what, secret string, want error) {
	t.Helper()
	key, err := n.Authenticate(t.Context(), secret)
	if !errors.Is(err, want) || (key.Secret == secret) != (want == nil) {
		t.Errorf("%s at %s: %v, want %v", what, n.name, err, want)
	}
}

func wrongSecret() string { return project.NewKey("", true, "").Secret }

func TestOnlyTheSecretOfAValidKeyAuthenticates(t *testing.T) {
	withNodes(t, func(t *testing.T, a, b *testNode) {
		p, key := a.mustCreate(t, "clinic", Settings{})
		revoked, reader := a.mustAddKey(t, p.ID, false), a.mustAddKey(t, "", false)
		if _, err := b.RevokeKey(t.Context(), p.ID, revoked.ID); err != nil {
			t.Fatal(err)
		}

		asked := b.asked.Load()
		b.expectSecret(t, "a key", key.Secret, nil)
		b.expectSecret(t, "a key of the server", reader.Secret, nil)
		b.expectSecret(t, "its id with another secret", key.ID+"_x", ErrKeyNotFound)
		b.expectSecret(t, "a revoked key", revoked.Secret, ErrKeyNotFound)
		b.expectSecret(t, "no key", "development", ErrKeyNotFound)
		if b.asked.Load() != asked {
			t.Error("it has asked the other node")
		}
		if got := b.RevokedName(revoked.ID) + "," + b.RevokedName(key.ID); got != "revoked:"+revoked.ID+"," {
			t.Errorf("the names are %s", got)
		}

		b.expectSecret(t, "an unknown key", wrongSecret(), ErrKeyNotFound)
		a.becomes(silent)
		b.expectSecret(t, "an unknown key beside a silent node", wrongSecret(), ErrUnverified)
		b.expectSecret(t, "a key beside a silent node", key.Secret, nil)
		if err := b.projects.Delete(t.Context(), string(p.ID)); err != nil {
			t.Fatal(err)
		}
		b.expectSecret(t, "the key of a deleted project", key.Secret, ErrKeyNotFound)
		a.becomes(down)
		b.expectSecret(t, "an unknown key beside a node that is down", wrongSecret(), ErrKeyNotFound)
	})
}

func TestFloodOfWrongKeysHidesNoValidOne(t *testing.T) {
	withNodes(t, func(t *testing.T, a, b *testNode) {
		var keys []project.Key
		unseenBy(b, func() {
			for i := range 50 {
				_, key := a.mustCreate(t, fmt.Sprint("p", i), Settings{})
				keys = append(keys, key)
			}
		})

		var requests sync.WaitGroup
		for i := range 500 {
			time.Sleep(2 * time.Millisecond)
			requests.Go(func() { b.expectSecret(t, "a wrong key", wrongSecret(), ErrKeyNotFound) })
			if i%10 == 9 {
				requests.Go(func() { b.expectSecret(t, "a valid key", keys[i/10].Secret, nil) })
			}
		}
		requests.Wait()
		if asked := b.asked.Load(); asked > 4*searchRate {
			t.Errorf("%d requests to the other node in a second", asked)
		}
	})
}

func TestSearchThatIsFullRefusesNoKeyForGood(t *testing.T) {
	withNodes(t, func(t *testing.T, _, b *testNode) {
		var (
			requests   sync.WaitGroup
			unverified atomic.Int32
		)
		b.searcher.limit.AllowN(time.Now(), searchRate)
		for range searchSize + 7 {
			requests.Go(func() {
				if _, err := b.Authenticate(t.Context(), wrongSecret()); errors.Is(err, ErrUnverified) {
					unverified.Add(1)
				}
			})
		}
		requests.Wait()
		if unverified.Load() != 7 {
			t.Errorf("%d requests must be retried", unverified.Load())
		}
	})
}

// withNewNode has a node with a project, and one that has yet to start, whose copies are slow.
func withNewNode(t *testing.T, test func(t *testing.T, old, fresh *testNode, key project.Key)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var all []*testNode
		old := addNode(t, &all, "old")
		_, key := old.mustCreate(t, "clinic", Settings{})
		fresh := addNode(t, &all, "fresh")
		fresh.copyTime.Store(int64(2 * time.Second))
		test(t, old, fresh, key)
	})
}

func (n *testNode) expectReady(t *testing.T, after time.Duration, want error) {
	t.Helper()
	time.Sleep(after)
	if err := n.Ready(); !errors.Is(err, want) {
		t.Errorf("%s later: %v, want %v", after, err, want)
	}
}

func TestNewNodeIsReadyWhenItHasTheKeys(t *testing.T) {
	withNewNode(t, func(t *testing.T, old, fresh *testNode, key project.Key) {
		fresh.exploring.Store(true)
		old.becomes(down)
		fresh.start(t)
		fresh.expectSecret(t, "a key before the first connection", key.Secret, ErrUnverified)

		fresh.exploring.Store(false)
		old.becomes(responding)
		fresh.expectReady(t, time.Second, ErrCopying)
		fresh.expectSecret(t, "an unknown key during the copy", wrongSecret(), ErrUnverified)

		fresh.expectReady(t, 4*time.Second, nil)
		if _, found := fresh.LocalKey(key.ID); !found {
			t.Error("it is ready without the key")
		}
		fresh.expectSecret(t, "an unknown key", wrongSecret(), ErrKeyNotFound)
		fresh.catchUp.Connected("old")
		fresh.expectReady(t, 0, nil)
	})
}

func TestNewNodeWaitsOnlySoLongForAStalledSource(t *testing.T) {
	withNewNode(t, func(t *testing.T, old, fresh *testNode, _ project.Key) {
		old.becomes(silent)
		fresh.start(t)
		fresh.expectReady(t, startLimit-time.Second, ErrCopying)
		fresh.expectReady(t, 2*time.Second, nil)
	})
}

func TestNewNodeWithoutASourceHasFinished(t *testing.T) {
	withNewNode(t, func(t *testing.T, old, fresh *testNode, _ project.Key) {
		old.becomes(fishjam)
		fresh.start(t)
		fresh.expectReady(t, 0, nil)
		fresh.expectSecret(t, "an unknown key", wrongSecret(), ErrKeyNotFound)
	})
}

func TestNodeThatIsBehindAsksAboutWhatItHas(t *testing.T) {
	withNodes(t, func(t *testing.T, a, b *testNode) {
		p, key := a.mustCreate(t, "clinic", Settings{})
		ended, _ := a.mustCreate(t, "ended", Settings{})
		a.mustCreate(t, "reused", Settings{})
		var next Project
		unseenBy(b, func() {
			reused, _ := a.Find(t.Context(), "reused")
			_, err := a.RevokeKey(t.Context(), p.ID, key.ID)
			if err = errors.Join(err, a.Delete(t.Context(), ended.ID), a.Delete(t.Context(), reused.ID)); err != nil {
				t.Fatal(err)
			}
			next, _ = a.mustCreate(t, "reused", Settings{})
		})

		b.copyTime.Store(int64(time.Minute))
		b.catchUp.Connected("a")
		b.expectSecret(t, "a key that was revoked meanwhile", key.Secret, ErrKeyNotFound)
		if !b.HasEnded(t.Context(), ended.ID) || b.HasEnded(t.Context(), p.ID) {
			t.Error("it is wrong about the end of a project")
		}
		if found, err := b.Find(t.Context(), "reused"); found.ID != next.ID {
			t.Errorf("a reused name finds %s: %v", found.ID, err)
		}
	})
}

func TestRevocationEndsWhatTheKeyHasOpened(t *testing.T) {
	withNodes(t, func(t *testing.T, a, b *testNode) {
		p, key := a.mustCreate(t, "clinic", Settings{})
		kept, ends := a.mustAddKey(t, p.ID, false), make(chan string, 10)
		watch := func(id, name string) func() { return b.AfterRevocation(id, func() { ends <- name }) }
		watch(key.ID, "revoked")
		watch(key.ID, "stopped")()
		watch(kept.ID, "kept")
		watch("configured", "configured")

		for range 2 {
			if lacking, err := a.RevokeKey(t.Context(), p.ID, key.ID); err != nil || len(lacking) > 0 {
				t.Fatal(lacking, err)
			}
			synctest.Wait()
		}
		watch(key.ID, "late")
		synctest.Wait()
		if len(ends) != 2 || <-ends != "revoked" || <-ends != "late" {
			t.Error("other watches have ended than those of the revoked key")
		}
	})
}

func TestKeyIsRevokedOnlyUnderItsProject(t *testing.T) {
	withNodes(t, func(t *testing.T, a, b *testNode) {
		p, key := a.mustCreate(t, "clinic", Settings{})
		unknown := project.KeyOfSecret(wrongSecret())
		expect := func(of project.ID, id, wantLacking string, want error) {
			t.Helper()
			if lacking, err := a.RevokeKey(t.Context(), of, id); !errors.Is(err, want) || fmt.Sprint(lacking) != wantLacking {
				t.Errorf("%q lack it: %v, want %s and %v", lacking, err, wantLacking, want)
			}
		}

		expect("", key.ID, "[]", ErrKeyNotFound)
		expect(p.ID, unknown, "[]", ErrKeyNotFound)
		a.expectSecret(t, "the key", key.Secret, nil)
		b.becomes(down)
		expect(p.ID, unknown, "[]", ErrSilent)
		expect(p.ID, key.ID, "[b]", nil)
		a.expectSecret(t, "the key", key.Secret, ErrKeyNotFound)
	})
}

func TestWebhookKeyIsTheNamedOrTheOldestFullOne(t *testing.T) {
	withNodes(t, func(t *testing.T, a, _ *testNode) {
		p, first := a.mustCreate(t, "clinic", Settings{})
		_, foreign := a.mustCreate(t, "other", Settings{})
		reader, second, third := a.mustAddKey(t, p.ID, true), a.mustAddKey(t, p.ID, false), a.mustAddKey(t, p.ID, false)
		name := func(id string) error {
			_, err := a.Change(t.Context(), p.ID, false, func(s *Settings) error {
				s.LiveKitWebhookKey = id
				return nil
			})
			return err
		}
		expect := func(want project.Key) {
			t.Helper()
			if got, found := a.WebhookKey(p.ID); got.ID != want.ID || found != (want.ID != "") {
				t.Errorf("%q signs, want %q", got.ID, want.ID)
			}
			_, _ = a.RevokeKey(t.Context(), p.ID, want.ID)
		}

		if !errors.Is(name(reader.ID), ErrWebhookKey) || !errors.Is(name(foreign.ID), ErrWebhookKey) {
			t.Error("it takes a read-only key, or that of another project")
		}
		if err := errors.Join(name(first.ID), name(""), name(third.ID)); err != nil {
			t.Fatal(err)
		}
		expect(third)
		if err := name(third.ID); err != nil {
			t.Errorf("another change after the revocation: %v", err)
		}
		expect(first)
		expect(second)
		expect(project.Key{})
	})
}

func TestKeysOfAProjectAreLimited(t *testing.T) {
	withNodes(t, func(t *testing.T, a, _ *testNode) {
		p, _ := a.mustCreate(t, "clinic", Settings{})
		for range MaxKeys - 1 {
			a.mustAddKey(t, p.ID, false)
		}
		if _, err := a.AddKey(t.Context(), p.ID, false, ""); !errors.Is(err, ErrTooManyKeys) {
			t.Error(err)
		}

		a.mustAddKey(t, "", true)
		if keys, missing := a.ServerKeys(t.Context()); len(keys) != 1 || len(missing) > 0 {
			t.Errorf("the server has %d keys, without %v", len(keys), missing)
		}
	})
}

func TestFirstCopyNeedsBothTables(t *testing.T) {
	for _, failing := range []string{"shared_project", "shared_project_key"} {
		withNewNode(t, func(t *testing.T, old, fresh *testNode, _ project.Key) {
			fresh.failing = failing
			fresh.start(t)
			fresh.expectReady(t, 10*time.Second, ErrCopying)
			old.becomes(silent)
			fresh.expectReady(t, time.Second, ErrCopying)
		})
	}
}

func TestFirstCopyIncludesTheExpectedNodes(t *testing.T) {
	withNewNode(t, func(t *testing.T, _, fresh *testNode, _ project.Key) {
		fresh.catchUp.Register(roster.Request, func(context.Context, nodes.Run) error {
			time.Sleep(10 * time.Second)
			return nil
		})
		fresh.start(t)
		fresh.expectReady(t, 9*time.Second, ErrCopying)
		fresh.expectReady(t, 2*time.Second, nil)
	})
}

func TestNilRegistryHasNothing(t *testing.T) {
	var r *Registry
	key := project.NewKey("clinic_paaaaaaaaaa", false, "")
	_, err := r.Authenticate(t.Context(), key.Secret)
	_, hasKey := r.LocalKey(key.ID)
	_, hasProject := r.Get(key.Project)
	r.AfterRevocation(key.ID, nil)()
	r.Changes()

	found := []bool{hasKey, hasProject, r.Deleted(key.Project), r.HasEnded(t.Context(), key.Project), r.Revoked(key.ID), r.Any(), r.Used()}
	if !errors.Is(err, ErrKeyNotFound) || slices.Contains(found, true) || r.KeysOf(key.Project) != nil {
		t.Error(found, err)
	}
}

func TestNewNodeRefusesNoKeyWhileMostMachinesAreSilent(t *testing.T) {
	withNewNode(t, func(t *testing.T, old, fresh *testNode, key project.Key) {
		second := addNode(t, old.all, "second")
		old.becomes(unplugged)
		second.becomes(down)
		fresh.start(t)
		fresh.expectSecret(t, "a key beside one silent machine of three", key.Secret, ErrKeyNotFound)

		second.becomes(unplugged)
		time.Sleep(startLimit - time.Second)
		fresh.expectSecret(t, "a key beside two", key.Secret, ErrUnverified)
		time.Sleep(time.Second)
		fresh.expectSecret(t, "a key after the limit", key.Secret, ErrKeyNotFound)
	})
}
