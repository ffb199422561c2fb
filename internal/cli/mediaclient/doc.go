// Package mediaclient is a peer as the published client SDKs are: a Pion
// RTCPeerConnection that speaks the media events on a peer's websocket. It sends
// synthetic frames, and checks what it receives packet by packet. fjord check joins
// rooms with it, and so do the tests.
package mediaclient
