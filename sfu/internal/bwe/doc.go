// Package bwe estimates the bandwidth of the path to a subscriber from its transport-wide
// congestion control feedback (draft-holmer-rmcat-transport-wide-cc-extensions-01).
//
// The estimate falls only on evidence of congestion:
//
//   - A standing queue. While packets wait at a bottleneck, their arrival rate is its capacity.
//     If a cut does not shorten the queue, another flow fills it, and the estimate follows loss
//     as TCP does.
//   - Loss without a queue, if sending more delivers no more, as with a policer. Other loss is
//     random, and lowers nothing.
//
// It rises by short probes of padding, which Probe schedules.
//
// The package has no goroutines and reads no clock: all times are monotonic nanoseconds that
// the caller passes.
package bwe
