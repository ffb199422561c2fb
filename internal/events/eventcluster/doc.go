// Package eventcluster joins the event logs of a cluster's nodes.
//
// A stream has three holders: the first three responding nodes in the ring of names, starting at the
// node that appended it. While that run lasts, it copies the stream to the holders. Afterwards every
// node with a copy does, so the stream survives the replacement of all machines, and its first holder
// sends the pending webhooks. Nodes may disagree on the holders. That causes extra copies and repeated
// webhooks, but no loss.
package eventcluster
