// Package compat holds a checkout against what earlier versions offered, so that
// programs, scripts, dashboards and nodes that rely on it go on working.
//
// test/compat/testdata has the lists, one thing a line:
//
//	go/*.go.txt    the Go names of the library with their exact types (package goapi)
//	commands.txt   commands, and the flags of each with a value that it takes
//	calls.txt      command lines that end with status 0 beside two running nodes
//	variables.txt  variable, its old name or -, its flag, a value; all values fit together
//	routes.txt     status, method, path, body; status -: any, but the route is there; 101: a websocket
//	answers.txt    names in the data of those routes' answers
//	metrics.txt    metrics, and metrics with each of their labels
//	messages.txt   what travels on the websockets: fields of protobuf messages and of media events
//	functions.txt  functions that other Erlang nodes can call, and names of processes they reach
//
// `make compat-pin` adds what is new. Add by hand to routes.txt the pages and websockets,
// which the server's description lacks, and whatever else make compat-pin asks for.
//
// A promise that is taken back on purpose is one line removed from a list, in the
// commit that says why.
package compat
