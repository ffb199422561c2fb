// Package events is the layer that records what has happened in rooms: the event log and its copies on other
// nodes, the encoding of notifications, and call reports. Webhooks and sockets deliver these events from
// package http.
package events
