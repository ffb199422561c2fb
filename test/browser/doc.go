// Package browser holds the end-to-end suite of the media plane: the published
// client SDKs, unmodified, in headless browsers with fake devices, against real
// nodes. A test drives pages through bridge.mjs (Node), with Playwright in Chromium
// and firefox.mjs in a stock Firefox; page.js is a peer's side. Its npm packages are
// those of package-lock.json, which make deps installs outside the repository.
//
// Each test names the SDKs and browsers that can differ in it (client_test.go); with
// FJORD_SOAK=1 it runs with all of them, and long tests run in their long form. Tests
// run alone unless they call overlap. Cameras are small and slow: the browsers share
// the machine's cores with the server.
package browser
