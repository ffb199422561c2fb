// Package loadtest puts people into rooms of a media server, as real clients (package
// mediaclient), and measures what comes back and what it costs the server. fjord loadtest
// is its command; the benchmarks put the same load on other servers.
package loadtest
