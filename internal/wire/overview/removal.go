package overview

import "fmt"

// Kinds of Unshared.
const (
	UnsharedRecording    = "recording"
	UnsharedStream       = "stream"
	UnsharedSource       = "source"
	UnsharedUpload       = "upload"
	UnsharedNotification = "notification"
	UnsharedRoom         = "room"
	UnsharedEvents       = "events"
	UnsharedRecord       = "record"
	UnsharedKey          = "key"
)

// Unshared is something that one node stores, and no node that stays in the cluster.
type Unshared struct {
	Kind     string `json:"kind"`
	Text     string `json:"text"`
	Bytes    int64  `json:"bytes"`
	Copyable bool   `json:"copyable"`
	// Pending says that a drain will probably bring it to a bucket or to another node.
	Pending bool `json:"pending"`
}

// States of a Removal.
const (
	RemovalNone     = "none"
	RemovalDraining = "draining"
	RemovalCopying  = "copying"
	RemovalRefused  = "refused"
	RemovalDone     = "removed"
)

// RemovalOptions say what becomes of a node's unshared data when it leaves the cluster for good.
type RemovalOptions struct {
	Copy    bool
	CopyTo  string // "": any node
	Discard bool   // give up what is not copied
	Stay    bool   // the process continues
}

// Removal is the progress of a node's removal, and what only that node stores.
type Removal struct {
	State  string `json:"state"`
	Detail string `json:"detail"` // what it waits for, or why it was refused
	// Unshared is what was given up, once the node is removed. Omitted counts its further entries.
	Unshared []Unshared `json:"unshared"`
	Omitted  int        `json:"omitted"`
	Copies   []string   `json:"copies"` // a sentence for each verified copy
}

// Size formats a number of bytes.
func Size(bytes int64) string {
	switch {
	case bytes >= 1e9:
		return fmt.Sprintf("%.1f GB", float64(bytes)/1e9)
	case bytes >= 1e6:
		return fmt.Sprintf("%.1f MB", float64(bytes)/1e6)
	}
	return fmt.Sprintf("%d kB", (bytes+999)/1000)
}
