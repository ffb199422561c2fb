// Package component is what all server-side endpoints of a room share: a place in the
// room (Seat) from which they take tracks and publish their own, and the rules by which
// one that fails ends alone.
//
// Each kind of component, such as a camera or a recording, has a folder here, and a new kind gets one. The folders
// media and storage hold what several kinds share.
package component
