package overview

import "testing"

func TestReplicationLagIsAProblem(t *testing.T) {
	view := Merge([]Report{{Node: Node{Node: "fra"}, Paths: []Path{
		{From: "fra", To: "fishjam"},
		{From: "fra", To: "iad", ReplicationLag: new(0.4)},
		{From: "fra", To: "syd", RoundTrip: new(0.25), Loss: new(0.012), ReplicationLag: new(4.0)},
	}}})
	want := "syd receives the changes of fra late: RTT 250.0 ms, loss 1.2 %, replication lag 4.0 s."
	if len(view.Paths) != 3 || len(view.Problems) != 1 || view.Problems[0].Text != want {
		t.Errorf("%+v", view)
	}
}
