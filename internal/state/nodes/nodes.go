// Package nodes describes a cluster to the services that exchange JSON requests between Fjord nodes.
package nodes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
)

// Run identifies one run of a node.
type Run struct {
	Node     string // empty if it is not distributed
	Creation uint32
}

// Reply is one node's response to a request.
type Reply struct {
	Node string
	Body []byte
	Err  error
}

// ErrUnsupported is the error of a node that does not know a request.
var ErrUnsupported = errors.New("the node does not support the request")

// ErrFishjam is the ErrUnsupported of a Fishjam node, which knows no request. It has the same text.
var ErrFishjam = fmt.Errorf("%w", ErrUnsupported)

// ErrSilent is the error of a node that Cluster.Silent names.
var ErrSilent = errors.New("the node does not respond")

// Cluster is the other Fjord nodes. Its methods may be called at any time: until this node has joined
// the cluster, it knows no other node.
type Cluster interface {
	Self() Run
	// Others are the runs that respond, and Silent the names of the nodes that have stopped
	// responding and are not known to be dead.
	Others() []Run
	Silent() []string
	// Expected are the nodes that belong to the cluster even while they do not respond.
	Expected() []Member
	// Lost reports whether a run has ended or has been declared dead.
	Lost(Run) bool
	Ask(ctx context.Context, node, request string, args []byte) ([]byte, error)
	// AskAll has a reply for each media server that is not silent. That of a Fishjam node is ErrFishjam.
	AskAll(ctx context.Context, request string, args []byte) []Reply
}

// Replies is Cluster.AskAll for a caller that must know whether a node is missing. The replies begin
// with ErrSilent for each silent node.
func Replies(ctx context.Context, c Cluster, request string, args []byte) (replies []Reply) {
	for _, node := range c.Silent() {
		replies = append(replies, Reply{Node: node, Err: ErrSilent})
	}
	return append(replies, c.AskAll(ctx, request, args)...)
}

// Call sends a request to one node, and decodes its response. After an error, the response is zero.
func Call[Response any](ctx context.Context, c Cluster, node, request string, args []byte) (Response, error) {
	var response, zero Response
	body, err := c.Ask(ctx, node, request, args)
	if err == nil {
		err = json.Unmarshal(body, &response)
	}
	if err != nil {
		return zero, err
	}
	return response, nil
}
