// Package overview makes one picture of a cluster out of what each of its nodes says of
// itself and of the others, and says in words what is wrong. It asks nobody: it gets
// reports and returns a View.
package overview

import "time"

// Report is what one node knows: of itself, of the other nodes, and what is wrong with it.
type Report struct {
	Trunks   []Trunk    `json:"trunks,omitempty"`
	Paths    []Path     `json:"paths,omitempty"`
	Node     Node       `json:"node"`
	Sees     []Sighting `json:"sees"`
	Problems []Problem  `json:"problems"`
	Secrets  []Secret   `json:"secrets"`
	Cordons  []string   `json:"cordons,omitempty"` // the cordoned nodes
	Backlogs []Backlog  `json:"backlogs,omitempty"`
	// Settings has a mark of the value of each cluster-wide variable, or "" for an empty value.
	Settings map[string]string `json:"settings,omitempty"`
	// Expected is how many media servers the cluster should have (FJ_DIST_EXPECTED_NODES);
	// 0: not known.
	Expected int `json:"expected"`
	// Full says that the node has reached FJ_MAX_ROOMS or FJ_MAX_FORWARDED_TRACKS.
	Full bool `json:"full,omitempty"`
	// NamesOnly says that the node has told no more than the names of the nodes that it is
	// linked with, as BEAM nodes do.
	NamesOnly bool `json:"-"`
	// Clock is the node's time when it sent the report.
	Clock time.Time `json:"clock,omitzero"`
	// OwnRoomsOnly is set in the report of the node that makes the View if it forwards no requests to other nodes.
	OwnRoomsOnly bool `json:"-"`
	// Unanswered is set in that report too. It names the nodes that have not responded to the request for theirs.
	Unanswered []string `json:"-"`
}

// Sighting is another node as one node sees it.
type Sighting struct {
	Node    string     `json:"node"`
	State   string     `json:"state"` // LinkUp, LinkDown, LinkDialling or LinkUnknown
	Since   *time.Time `json:"since"` // when it was linked, or since when it is not
	Kind    string     `json:"kind"`
	Release string     `json:"release"`
	Address string     `json:"address"`           // FJ_HOST
	Missing bool       `json:"missing"`           // it should be linked, and is not
	Gone    bool       `json:"gone"`              // it is not connected, and DNS no longer lists it
	Left    bool       `json:"left"`              // it has shut down gracefully
	Stopped bool       `json:"stopped,omitempty"` // it has left, and will return with its disk
	// Expected says that it is not connected, and that responses count it as missing.
	Expected bool `json:"expected,omitempty"`
	Hidden   bool `json:"hidden"`
	// Reason and Detail say why it is not linked: a word of node.ReasonOf, and the story.
	// Of a linked node they say why it cannot be dialled: it has dialled itself.
	Reason string `json:"reason"`
	Detail string `json:"detail"`
	At     string `json:"at"`    // the host:port that did not answer; "" when that is not it
	Usage  *Usage `json:"usage"` // nil: not known
	// Registered lists, for not_registered, the nodes that the host's EPMD does have.
	Registered []string `json:"registered,omitempty"`
}

// Usage is the load of a node.
type Usage struct {
	ForwardedTracks int `json:"forwardedTracks"`
	Rooms           int `json:"rooms"`
}

// View is the answer to GET /cluster/view.
type View struct {
	Verdict  Verdict   `json:"verdict"`
	Problems []Problem `json:"problems"` // worst first
	Nodes    []Node    `json:"nodes"`    // those with problems first
	Links    []Link    `json:"links"`
	Paths    []Path    `json:"paths,omitempty"`
	Trunks   []Trunk   `json:"trunks,omitempty"`
	Backlogs []Backlog `json:"backlogs,omitempty"` // oldest first

	// OwnStreamsOnly says that the node that has made the View lists only the stored streams on its own disk.
	OwnStreamsOnly bool          `json:"ownStreamsOnly"`
	Limits         QualityLimits `json:"qualityLimits"`
}

// Trunk is what one node says of its media connection to another, where rooms span nodes.
type Trunk struct {
	From        string         `json:"from"`
	To          string         `json:"to"`
	State       string         `json:"state"`     // LinkUp or LinkDown
	Reason      string         `json:"reason"`    // why it is down
	Blocked     bool           `json:"blocked"`   // the last attempt to open it has found no way
	RoundTrip   float64        `json:"roundTrip"` // seconds
	Sending     map[string]int `json:"sending"`   // "audio", and video by layer
	PacketsSent int64          `json:"packetsSent"`
	BytesSent   int64          `json:"bytesSent"`
}

// Verdict is the state of the whole cluster in one sentence.
type Verdict struct {
	State string `json:"state"` // Good, Warning or Bad
	Text  string `json:"text"`
}

// States of a Verdict.
const (
	Good    = "good"
	Warning = "warning"
	Bad     = "bad"
)

// Problem is something that an operator should mend.
type Problem struct {
	Severity string     `json:"severity"` // SeverityError or SeverityWarning
	Kind     string     `json:"kind"`     // one of the kinds below
	Node     string     `json:"node"`     // that has noticed it; "" without a cluster
	About    string     `json:"about"`    // the node that it is about; "" when that is Node
	Text     string     `json:"text"`     // what is wrong
	Fix      string     `json:"fix"`      // what to type or open
	Since    *time.Time `json:"since"`    // nil: not known
	// Setting is the variable whose change on all nodes ends the problem, if there is one.
	Setting string `json:"setting,omitempty"`
}

// CausedByRooms reports whether it comes from a room's bucket, its clients or the current load. Deployment
// scripts wait for the status of fjord check, so one customer must not be able to change that.
func (p Problem) CausedByRooms() bool {
	return p.Kind == KindUpload && p.Setting == "" || p.Kind == KindNoMedia || p.Kind == KindOverload
}

// Severities of problems.
const (
	SeverityError   = "error"   // users notice it, or will at the next failure
	SeverityWarning = "warning" // they don't yet
)

// Kinds of problems. Tools look for these words.
const (
	KindLink          = "link"
	KindOneWay        = "one_way"
	KindCookie        = "cookie"
	KindMissingNode   = "missing_node"
	KindSilent        = "silent"
	KindDrain         = "drain"
	KindDisk          = "disk"
	KindState         = "state"
	KindFolder        = "folder"
	KindClock         = "clock"
	KindNameServer    = "name_server"
	KindCertificate   = "certificate"
	KindNoMedia       = "no_media"
	KindBadLine       = "bad_line"
	KindOverload      = "overload"
	KindSocketBuffers = "socket_buffers"
	KindPanic         = "panic"
	KindFFmpeg        = "ffmpeg"
	KindConfiguration = "configuration"
	KindDialIn        = "dial_in"
	KindRegistration  = "sip_registration"
	KindUpload        = "upload"
	KindWebhook       = "webhook"
	KindReplication   = "replication"
	KindCordon        = "cordon"
	KindExampleSecret = "example_secret"
	KindOldSecret     = "old_secret"
	KindVisible       = "visible"
	KindHidden        = "hidden"

	KindAddressCertificate = "address_certificate"
)

// Node is one node of the cluster. Numbers that are not known are nil.
type Node struct {
	Node            string     `json:"node"` // "" without a cluster
	Kind            string     `json:"kind"` // fjord, fishjam-0.6, fishjam-main, jellyfish-0.5, other or unknown
	Release         string     `json:"release"`
	Address         string     `json:"address"`
	State           string     `json:"state"` // NodeUp, NodeDown …
	Since           *time.Time `json:"since"` // when it was first linked, or since when nobody is
	Rooms           *int       `json:"rooms"`
	Peers           *int       `json:"peers"`
	ForwardedTracks *int       `json:"forwardedTracks"`
	Cordoned        bool       `json:"cordoned"`
	Here            bool       `json:"here"`            // it has made this View
	Detail          string     `json:"detail"`          // why it is not up, or not as it should be
	Moves           *Moves     `json:"moves,omitempty"` // while it moves its calls to other nodes

	// DrainFlags make fjord drain, on the node's machine, drain this node or none.
	DrainFlags string `json:"drainFlags,omitempty"`
	// Instance is a random, public name of the running process.
	Instance string `json:"instance,omitempty"`
}

// InstanceHeader has a node's Instance in the response to GET /livez?instance.
const InstanceHeader = "Fjord-Instance"

// Moves count the peers of a node that moves its calls.
type Moves struct {
	Moved  int `json:"moved"`  // since the node started
	Failed int `json:"failed"` // attempts, likewise
	Left   int `json:"left"`   // with media or a websocket on the node
}

// States of a Node.
const (
	NodeUp       = "up"
	NodeDown     = "down"
	NodeSilent   = "silent"   // connected, but does not respond
	NodeDraining = "draining" // takes no new rooms and has some left
	NodeDrained  = "drained"  // has none left
	NodeLeft     = "left"     // ended in order
	NodeGone     = "gone"     // not connected, and DNS no longer lists it
	NodeUnknown  = "unknown"  // nobody has reached it yet
)

// KindOther is the kind of nodes that are no media servers, such as Erlang shells.
const KindOther = "other"

// Link is the way from one node to another as the first sees it.
type Link struct {
	From   string `json:"from"`
	To     string `json:"to"`
	State  string `json:"state"`  // LinkUp, LinkDown, LinkDialling or LinkUnknown
	Reason string `json:"reason"` // a word of node.ReasonOf; of a link that is up: why From cannot dial To
	Detail string `json:"detail"`
}

// States of a Link and of a Sighting.
const (
	LinkUp       = "up"
	LinkDown     = "down"
	LinkDialling = "dialling"
	LinkUnknown  = "unknown"
)
