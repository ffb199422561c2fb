package statestore

import (
	"runtime"
	"strings"

	"github.com/fjord-media/fjord/internal/base/run"
)

// ownPanic turns a recovered panic of Fjord's own code in a transaction into an error of that transaction.
// Unlike a panic of bbolt or a memory fault, which it raises again, it does not show that the file is damaged.
func ownPanic(v any) error {
	if _, fault := v.(interface{ Addr() uintptr }); fault || !strings.HasPrefix(panickingFunction(), "github.com/fjord-media/") {
		panic(v)
	}
	err := run.Caught("state file", v)
	run.Log(nil, err)
	return err
}

// panickingFunction is for ownPanic: it names the first function below the runtime's frames.
func panickingFunction() string {
	var callers [16]uintptr
	const skip = 4 // runtime.Callers, this function, ownPanic and the deferred function that calls it
	frames := runtime.CallersFrames(callers[:runtime.Callers(skip, callers[:])])
	for {
		frame, more := frames.Next()
		if !strings.HasPrefix(frame.Function, "runtime.") || !more {
			return frame.Function
		}
	}
}
