package nodes

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
)

// Member is a node that may have a share of a response.
type Member struct {
	Node string
	// Ended says that the node is known not to run at present.
	Ended bool
	// Unmet says that only discovery names it, and that this node has had no other to ask what it is.
	Unmet bool
}

// Missing is a node that has not contributed to a response.
type Missing struct {
	Node   string `json:"node"`
	Code   string `json:"code"`
	Reason string `json:"reason"`
	// Down says that the node is expected, but has stopped or has been declared dead.
	Down bool `json:"-"`
}

// The codes of Missing, on which programs match.
const (
	CodeUnsupported = "unsupported"
	CodeUnreachable = "unreachable"
)

// ErrDown is the reason for a node that is Down.
var ErrDown = errors.New("the node is not connected")

// Lacking says whether a response is complete: it names the expected nodes that have no successful reply. The
// result is sorted, and never nil. unsupported is the reason for ErrUnsupported.
func Lacking(c Cluster, replies []Reply, unsupported string) []Missing {
	reasons := map[string]Missing{}
	for _, m := range c.Expected() {
		reasons[m.Node] = Missing{Node: m.Node, Code: CodeUnreachable, Reason: ErrDown.Error(), Down: true}
	}
	for _, node := range c.Silent() {
		reasons[node] = Missing{Node: node, Code: CodeUnreachable, Reason: ErrSilent.Error()}
	}

	for _, reply := range replies {
		switch {
		case errors.Is(reply.Err, ErrUnsupported):
			reasons[reply.Node] = Missing{Node: reply.Node, Code: CodeUnsupported, Reason: unsupported}
		case reply.Err != nil:
			reasons[reply.Node] = Missing{Node: reply.Node, Code: CodeUnreachable, Reason: reply.Err.Error()}
		default:
			delete(reasons, reply.Node)
		}
	}

	missing := []Missing{}
	for _, node := range slices.Sorted(maps.Keys(reasons)) {
		missing = append(missing, reasons[node])
	}
	return missing
}

// Gather sends a request to all other nodes. It returns their responses, and the nodes that are Lacking.
func Gather[Response any](ctx context.Context, c Cluster, request string, args []byte, unsupported string) ([]Response, []Missing) {
	var responses []Response
	replies := Replies(ctx, c, request, args)
	for i, reply := range replies {
		var response Response
		if reply.Err == nil {
			replies[i].Err = json.Unmarshal(reply.Body, &response)
		}
		if replies[i].Err == nil {
			responses = append(responses, response)
		}
	}
	return responses, Lacking(c, replies, unsupported)
}

// Unreachable names the missing nodes that may have a share. One that does not support a request has none.
func Unreachable(missing []Missing) (names []string) {
	for _, m := range missing {
		if m.Code == CodeUnreachable {
			names = append(names, m.Node)
		}
	}
	return names
}

// WithoutDown is for a request that must succeed while a node is down, or whose data end with their process.
func WithoutDown(missing []Missing) []Missing {
	return slices.DeleteFunc(slices.Clone(missing), func(m Missing) bool { return m.Down })
}
