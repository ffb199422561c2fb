// Package cli implements the commands of the fjord program.
//
// It is the top layer: a new command belongs here, and the packages below this folder are what only commands use.
package cli
