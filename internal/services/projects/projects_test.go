package projects

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fjord-media/fjord/internal/base/brand"
	"github.com/fjord-media/fjord/internal/room"
	"github.com/fjord-media/fjord/internal/rules/project"
	"github.com/fjord-media/fjord/internal/state/nodes"
)

func TestProjectIsFoundAsItIsTyped(t *testing.T) {
	withNodes(t, func(t *testing.T, a, b *testNode) {
		var named, byID Project
		unseenBy(b, func() { byID, _ = a.mustCreate(t, "by-id", Settings{}) })
		expect := func(text string, want project.ID, wantErr error) {
			t.Helper()
			if p, err := b.Find(t.Context(), text); p.ID != want || !errors.Is(err, wantErr) {
				t.Errorf("%q finds %q: %v, want %q and %v", text, p.ID, err, want, wantErr)
			}
		}

		expect(strings.ToUpper(string(byID.ID)), byID.ID, nil)
		unseenBy(b, func() { named, _ = a.mustCreate(t, "clinic-b", Settings{}) })
		expect(" Clinic-B\n", named.ID, nil)
		expect("clinic", "", ErrNotFound)
		if err := a.Delete(t.Context(), byID.ID); err != nil {
			t.Fatal(err)
		}

		a.becomes(down)
		expect("clinic-b", named.ID, nil)
		expect("clinic", "", ErrSilent)
		expect("clinic_pzzzzzzzzzz", "", ErrSilent)
		expect(string(byID.ID), "", ErrNotFound)
		if all, missing := b.List(t.Context()); len(all) != 1 || fmt.Sprint(nodes.Unreachable(missing)) != "[a]" {
			t.Errorf("it lists %v without %v", all, missing)
		}
		a.becomes(fishjam)
		if _, missing := b.List(t.Context()); len(missing) > 0 {
			t.Errorf("beside Fishjam, it lacks %v", missing)
		}
	})
}

func TestRefusalsOfANewProject(t *testing.T) {
	withNodes(t, func(t *testing.T, a, b *testNode) {
		expect := func(name string, s Settings, want error) {
			t.Helper()
			if _, _, err := b.Create(t.Context(), name, s, brand.Logo{}); !errors.Is(err, want) {
				t.Errorf("%s: %v, want %v", name, err, want)
			}
		}

		unseenBy(b, func() { a.mustCreate(t, "clinic", Settings{}) })
		expect("clinic", Settings{}, ErrNameTaken)
		expect("a_b", Settings{}, project.ErrName)
		expect("signed", Settings{LiveKitWebhookKey: "key"}, ErrWebhookKey)
		a.becomes(fishjam)
		expect("beside", Settings{}, ErrOldMember)

		a.becomes(down)
		expect("twice", Settings{}, nil)
		b.becomes(down)
		a.mustCreate(t, "twice", Settings{})
		a.becomes(responding)
		b.List(t.Context())
		if _, err := b.Find(t.Context(), "twice"); !errors.Is(err, ErrAmbiguous) {
			t.Errorf("after a network partition: %v", err)
		}
	})
}

func TestChangeRenewsTheSecretOnlyOnRequest(t *testing.T) {
	withNodes(t, func(t *testing.T, a, _ *testNode) {
		p, _ := a.mustCreate(t, "clinic", Settings{})
		keep := func(*Settings) error { return nil }
		for _, renews := range []bool{false, true} {
			if changed, err := a.Change(t.Context(), p.ID, renews, keep); err != nil || (changed.WebhookSecret != p.WebhookSecret) != renews {
				t.Errorf("with %t: %v", renews, err)
			}
		}

		_, refused := a.Change(t.Context(), p.ID, false, func(*Settings) error { return errors.ErrUnsupported })
		_, unknown := a.Change(t.Context(), "clinic_pzzzzzzzzzz", false, keep)
		if !errors.Is(refused, errors.ErrUnsupported) || !errors.Is(unknown, ErrNotFound) {
			t.Error(refused, unknown)
		}
	})
}

func TestDeletionErasesKeysAndLogo(t *testing.T) {
	withNodes(t, func(t *testing.T, a, b *testNode) {
		wasUsed := b.Used() || b.Any()
		p, key, err := a.Create(t.Context(), "clinic", Settings{CallTitle: "Clinic"}, brand.Logo{Name: "a.png", Data: []byte("image")})
		if got := b.Brand(p.ID); err != nil || got.Title+string(got.Logo.Data) != "Clinicimage" {
			t.Fatal(got, err)
		}

		b.becomes(down)
		err = a.Delete(t.Context(), p.ID)
		if unaware := a.Unaware(t.Context(), p.ID); err != nil || fmt.Sprint(unaware) != "[b]" {
			t.Errorf("%q lack the deletion: %v", unaware, err)
		}
		for text, want := range map[string]bool{string(p.ID): true, "Clinic": true, "other": false} {
			if id, found := a.DeletedAs(text); found != want || (id == p.ID) != want {
				t.Errorf("%s repeats the deletion of %q: %t", text, id, found)
			}
		}
		if !a.Revoked(key.ID) || !a.logos.Deleted(string(p.ID)) || a.Brand(p.ID).Title != "" {
			t.Error("its key or its brand is left")
		}
		if wasUsed || a.AnyLeft() == a.Any() || !a.AwaitUse(t.Context()) {
			t.Error("it is wrong about having had a project")
		}

		a.mustCreate(t, "clinic", Settings{})
		if _, found := a.DeletedAs("clinic"); found {
			t.Error("the name does not belong to the later project")
		}
	})
}

func TestLogosAreLimitedTogether(t *testing.T) {
	var all []*testNode
	n, half := addNode(t, &all, "a"), maxLogoTotal/2
	for _, c := range []struct {
		id   project.ID
		size int
		want error
	}{{"a", half, nil}, {"b", half, nil}, {"c", 1, ErrLogosFull}, {"a", half - 1, nil}, {"c", 1, nil}} {
		if err := n.SetLogo(t.Context(), c.id, brand.Logo{Data: make([]byte, c.size)}); !errors.Is(err, c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestRequestsAreLimitedForEachProject(t *testing.T) {
	withNodes(t, func(t *testing.T, a, _ *testNode) {
		p, _ := a.mustCreate(t, "clinic", Settings{RequestRate: 2})
		allowed := func(id project.ID) (n int) {
			for n < 1000 && a.AllowRequest(id) {
				n++
			}
			return n
		}

		got := []int{allowed(p.ID), allowed("")}
		time.Sleep(time.Second)
		got = append(got, allowed(p.ID))
		_, err := a.Change(t.Context(), p.ID, false, func(s *Settings) error {
			s.RequestRate = 0
			return nil
		})
		if got = append(got, allowed(p.ID)); err != nil || fmt.Sprint(got) != "[10 1000 2 500]" {
			t.Error(got, err)
		}
	})
}

func TestQuotaCountsAllNodes(t *testing.T) {
	withNodes(t, func(t *testing.T, a, b *testNode) {
		var limited Project
		free, _ := a.mustCreate(t, "free", Settings{})
		deleted, _ := a.mustCreate(t, "deleted", Settings{})
		unseenBy(b, func() { limited, _ = a.mustCreate(t, "limited", Settings{MaxRooms: 2}) })
		if err := a.Delete(t.Context(), deleted.ID); err != nil {
			t.Fatal(err)
		}

		distinct := func(_ project.ID, further ...string) int { return len(further) }
		quotas := []*Quota{a.serve(a.RoomQuota(distinct)), b.serve(b.RoomQuota(distinct))}
		reserve := func(node int, id string, want error) func() {
			t.Helper()
			release, err := quotas[node].Reserve(t.Context(), id)
			if !errors.Is(err, want) {
				t.Fatalf("%s: %v, want %v", id, err, want)
			}
			return release
		}

		reserve(1, deleted.ID.Room("a"), room.ErrNoProject)
		reserve(1, "clinic_pzzzzzzzzzz--a", room.ErrNoProject)
		reserve(1, "a", nil)
		reserve(1, free.ID.Room("a"), nil)

		reserve(0, limited.ID.Room("a"), nil)
		first, again := reserve(1, limited.ID.Room("b"), nil), reserve(1, limited.ID.Room("b"), nil)
		reserve(1, limited.ID.Room("a"), nil)()
		first()
		reserve(0, limited.ID.Room("c"), room.ErrProjectRooms)
		again()
		reserve(0, limited.ID.Room("c"), nil)

		if _, err := b.PeerQuota(distinct).Reserve(t.Context(), "clinic_pzzzzzzzzzz--a"); err != nil {
			t.Errorf("a peer of a project that this node has missed: %v", err)
		}
	})
}

// BenchmarkCreate adds projects to a cluster of two nodes that has some already.
func BenchmarkCreate(b *testing.B) {
	for _, size := range []int{100, 20_000} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			var n *testNode
			for i := 0; b.Loop(); i++ {
				if i%(size/4) == 0 { // so that the cluster keeps about its size
					b.StopTimer()
					n = clusterWith(b, size)
					b.StartTimer()
				}
				n.mustCreate(b, fmt.Sprint("new", i), Settings{})
			}
		})
	}
}

func clusterWith(b *testing.B, projects int) *testNode {
	b.Helper()
	var all []*testNode
	n := addNode(b, &all, "a")
	addNode(b, &all, "b")
	for i := range projects {
		n.mustCreate(b, fmt.Sprint("p", i), Settings{})
	}
	return n
}
