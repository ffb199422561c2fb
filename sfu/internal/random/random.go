// Package random makes the unpredictable identifiers of the media plane: SSRCs, stream names and ids.
package random

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	mathrand "math/rand/v2"
)

// Uint32 is suitable for an SSRC or an initial sequence number.
func Uint32() uint32 {
	var b [4]byte
	_, _ = rand.Read(b[:]) // never fails
	return binary.BigEndian.Uint32(b[:])
}

// Name is n random bytes in hexadecimal.
func Name(n int) string {
	b := make([]byte, n)
	_, _ = rand.Read(b) // never fails
	return hex.EncodeToString(b)
}

// ID is never 0, and fits into the 53 bits of a JSON number.
func ID() uint64 { return 1 + mathrand.Uint64N(1<<53-1) }
