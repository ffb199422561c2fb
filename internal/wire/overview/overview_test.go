package overview

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// up and the others are what a node sees of another.
func up(name string) Sighting { return Sighting{Node: name, State: LinkUp, Kind: "fjord"} }

func down(name, reason, at string) Sighting {
	since := time.Unix(1_700_000_000, 0)
	return Sighting{Node: name, State: LinkDown, Since: &since, Kind: "fjord", Missing: true, Reason: reason, At: at, Detail: "the story"}
}

func report(name string, sees ...Sighting) Report {
	return Report{Node: Node{Node: name, Kind: "fjord", State: NodeUp}, Sees: sees}
}

// TestVerdicts: what operators read first, and the cause and remedy below it.
func TestVerdicts(t *testing.T) {
	left := down("c@10.0.0.3", "closed_by_peer", "")
	left.Left, left.Missing = true, false
	stopped := left
	stopped.Stopped = true
	expectingStopped := report("a@10.0.0.1", stopped)
	expectingStopped.Expected = 2
	oneWay := up("a@10.0.0.1")
	oneWay.Reason, oneWay.At = "dial_timeout", "10.0.0.1:9000"
	dialing, redialing := down("b@10.0.0.2", "", ""), down("b@10.0.0.2", "epmd_timeout", "")
	dialing.State, redialing.State = LinkDialling, LinkDialling
	shell := Sighting{Node: "sh@10.0.0.9", State: LinkUp, Kind: KindOther}
	expecting := report("a@10.0.0.1", up("b@10.0.0.2"))
	expecting.Expected = 3
	full := report("a@10.0.0.1")
	full.Problems = []Problem{{Severity: SeverityError, Kind: KindDisk, Text: "The disk is full."}}
	for name, c := range map[string]struct {
		reports []Report
		verdict string
		kinds   []string
		says    string // what the first problem has
	}{
		"a node alone":             {[]Report{report("")}, "good The node is up.", nil, ""},
		"two nodes":                {[]Report{report("a@10.0.0.1", up("b@10.0.0.2")), report("b@10.0.0.2", up("a@10.0.0.1"))}, "good Both nodes are up.", nil, ""},
		"a shell is no node":       {[]Report{report("a@10.0.0.1", shell)}, "good The node is up.", nil, ""},
		"one has left in order":    {[]Report{report("a@10.0.0.1", up("b@10.0.0.2"), left)}, "good Both nodes are up.", nil, ""},
		"one has stopped":          {[]Report{report("a@10.0.0.1", stopped)}, "warning 1 of 2 nodes are up. c@10.0.0.3 has stopped.", []string{KindMissingNode}, "Until it starts, its recordings"},
		"an expected one stops":    {[]Report{expectingStopped}, "bad 1 of 2 nodes are up. c@10.0.0.3 has stopped.", []string{KindMissingNode, KindMissingNode}, "1 more node is expected"},
		"one is down":              {[]Report{report("a@10.0.0.1", down("b@10.0.0.2", "not_registered", ""))}, "bad 1 of 2 nodes are up.", []string{KindMissingNode}, "fjord forget b@10.0.0.2"},
		"a firewall":               {[]Report{report("a@10.0.0.1", down("b@10.0.0.2", "dial_timeout", "10.0.0.2:9000"))}, "bad 1 of 2 nodes are up.", []string{KindLink}, "no answer on TCP port 9000 of 10.0.0.2"},
		"the first attempt":        {[]Report{report("a@10.0.0.1", dialing)}, "bad 1 of 2 nodes are up.", []string{KindLink}, "the first connection attempt is still in progress"},
		"a later attempt":          {[]Report{report("a@10.0.0.1", redialing)}, "bad 1 of 2 nodes are up.", []string{KindLink}, "no answer on TCP port 4369"},
		"another cookie":           {[]Report{report("a@10.0.0.1", down("b@10.0.0.2", "cookie_mismatch", ""))}, "bad 1 of 2 nodes are up.", []string{KindCookie}, "Set FJ_DIST_COOKIE"},
		"both say so":              {[]Report{report("a@10.0.0.1", up("c@10.0.0.3"), down("b@10.0.0.2", "cookie_mismatch", "")), report("b@10.0.0.2", down("a@10.0.0.1", "cookie_mismatch", ""))}, "bad All 3 nodes are up. 1 error.", []string{KindCookie}, ""},
		"only one doesn't see it":  {[]Report{report("a@10.0.0.1", up("b@10.0.0.2"), up("c@10.0.0.3")), report("b@10.0.0.2", up("a@10.0.0.1"), down("c@10.0.0.3", "dial_timeout", "10.0.0.3:9000")), report("c@10.0.0.3", up("a@10.0.0.1"))}, "bad All 3 nodes are up. 1 error.", []string{KindLink}, "b@10.0.0.2 has no link with c@10.0.0.3, though a@10.0.0.1 has one"},
		"a firewall for one way":   {[]Report{report("a@10.0.0.1", up("b@10.0.0.2")), report("b@10.0.0.2", oneWay)}, "bad Both nodes are up. 1 error.", []string{KindOneWay}, "b@10.0.0.2 can't connect to a@10.0.0.1, though a@10.0.0.1 can connect to b@10.0.0.2: no answer on TCP port 9000"},
		"more nodes are expected":  {[]Report{expecting}, "bad 2 of 3 nodes are up.", []string{KindMissingNode}, "1 more node is expected"},
		"something on one node":    {[]Report{full}, "bad The node is up. 1 error.", []string{KindDisk}, "The disk is full."},
		"no name of the lost host": {[]Report{report("a@n1.test", down("b@n2.test", "host_unresolvable", ""))}, "bad 1 of 2 nodes are up.", []string{KindLink}, "the name n2.test has no address"},
	} {
		v := Merge(c.reports)
		var kinds []string
		for _, p := range v.Problems {
			kinds = append(kinds, p.Kind)
			if p.Text == "" || p.Fix == "" && p.Kind != KindDisk {
				t.Errorf("%s: %+v", name, p)
			}
		}
		if got := v.Verdict.State + " " + v.Verdict.Text; got != c.verdict || !slices.Equal(kinds, c.kinds) {
			t.Errorf("%s: %q %v, want %q %v", name, got, kinds, c.verdict, c.kinds)
		}
		if len(v.Problems) > 0 && !strings.Contains(v.Problems[0].Text+" "+v.Problems[0].Fix, c.says) {
			t.Errorf("%s: %+v misses %q", name, v.Problems[0], c.says)
		}
	}
}

// TestWholeAnswers: pages go through all lists, so none is null.
func TestWholeAnswers(t *testing.T) {
	text, err := json.Marshal(Merge([]Report{{Node: Node{Node: "a"}}}))
	if err != nil || !strings.Contains(string(text), `"problems":[]`) || !strings.Contains(string(text), `"links":[]`) {
		t.Errorf("%s %v", text, err)
	}
}

// TestPages: the pages of a list that no node has whole are those of the whole list.
func TestPages(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		ids := rapid.SliceOfNDistinct(rapid.StringMatching(`[abAB]{1,4}`), 0, 30, rapid.ID[string]).Draw(t, "ids")
		search := rapid.StringMatching(`[aAbB]{0,2}`).Draw(t, "search")
		offset, limit := rapid.IntRange(0, 35).Draw(t, "offset"), rapid.IntRange(1, 10).Draw(t, "limit")
		byNode := map[string][]string{}
		var exact, want []string
		for _, id := range ids {
			node := rapid.SampledFrom([]string{"x", "y", "z"}).Draw(t, "node")
			byNode[node] = append(byNode[node], id)
			if strings.EqualFold(id, search) {
				exact = append(exact, id)
			} else if strings.Contains(strings.ToLower(id), strings.ToLower(search)) {
				want = append(want, id)
			}
		}
		slices.Sort(exact)
		slices.Sort(want)
		want = append(exact, want...)
		q := RoomQuery{Search: search, First: offset + limit}
		var lists []RoomList
		for node, ids := range byNode {
			l := q.Find(ids, nil)
			l.Node = node
			lists = append(lists, l)
		}
		total, page := Page(lists, offset, limit)
		var got []string
		for _, ref := range page {
			got = append(got, ref.ID)
			if !slices.Contains(byNode[ref.Node], ref.ID) {
				t.Fatalf("%v is elsewhere", ref)
			}
		}
		from := min(offset, len(want))
		if end := min(from+limit, len(want)); total != len(want) || !slices.Equal(got, want[from:end]) {
			t.Fatalf("%d, %v, want %v of %v", total, got, want[from:end], want)
		}
	})
}

// TestQuality: what people notice decides, and the list has the worst first.
func TestQuality(t *testing.T) {
	v := func(f float64) *float64 { return &f }
	peers := []Peer{
		{Peer: "good", LossIn: v(0.02), LossOut: v(0), RoundTrip: v(0.1), Jitter: v(0.03)},
		{Peer: "new"},
		{Peer: "far", RoundTrip: v(0.3)},
		{Peer: "lossy", LossIn: v(0.05), LossOut: v(0.12)},
		{Peer: "silent", NoMedia: true},
		{Peer: "lossier", LossIn: v(0.5)},
	}
	for i := range peers {
		peers[i].Judge()
	}
	page := PeerPage([]PeerList{{3, peers[:3]}, {3, peers[3:]}}, 0, 10)
	var got []string
	for _, p := range page.Peers {
		got = append(got, p.Peer+" "+p.Quality+" "+p.Why)
	}
	want := []string{
		"silent bad Its media port or ours is blocked.", "lossier bad 50 % of what it sends is lost.", "lossy bad 12 % of what it is sent is lost.",
		"far fair The round-trip time is 300 ms.", "good good ", "new good ",
	}
	if !slices.Equal(got, want) || page.Total != 6 {
		t.Errorf("%d: %q", page.Total, got)
	}
	if page := PeerPage([]PeerList{{6, peers}}, 9, 1); len(page.Peers) != 0 || page.Total != 6 {
		t.Errorf("%+v", page)
	}
}

func TestBlockedTrunkOnLoopbackNamesTheVariables(t *testing.T) {
	for addresses, want := range map[string]string{
		"[127.0.0.1:50000] here and [10.0.0.2:50000] there":                "FJ_WEBRTC_TURN_LISTEN_IP",
		"[10.0.0.1:50000] here and [[::1]:50000] there":                    "FJ_WEBRTC_TURN_LISTEN_IP",
		"[10.0.0.1:50000 127.0.0.1:50000] here and [10.0.0.2:50000] there": "Let UDP pass",
	} {
		if got := trunkFix(Trunk{Reason: "UDP does not get through between the media ports, " + addresses}); !strings.Contains(got, want) {
			t.Errorf("%s: %s", addresses, got)
		}
	}
}

func TestExactMatchComesFirst(t *testing.T) {
	var ids []string
	for i := range 500 {
		ids = append(ids, fmt.Sprintf("team-weekly-%03d", i))
	}

	q := RoomQuery{Search: "Weekly", First: 3}
	lists := []RoomList{q.Find(ids[:250], nil), q.Find(append(ids[250:], "weekly", "x"), map[string]string{"x": "weekly"})}
	total, page := Page(lists, 0, 3)
	if want := []RoomRef{{ID: "weekly"}, {ID: "x"}, {ID: ids[0]}}; total != 502 || !slices.Equal(page, want) {
		t.Errorf("%v of %d", page, total)
	}
}
