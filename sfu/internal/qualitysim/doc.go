// Package qualitysim has only tests. They run scenarios of test/bench/quality on simulated time,
// with the production code of sfu/transport and sfu/internal/forward between two models of Chromium.
//
// The models have what decides the benchmark's figures: the publisher's congestion controller, pacer
// and simulcast layers, and the subscriber's NACKs, frame dependencies and jitter buffer. They have
// no bandwidth probes, no audio NACKs and no audio jitter buffer, so confirm a gain with browsers.
package qualitysim
