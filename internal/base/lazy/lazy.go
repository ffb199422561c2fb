// Package lazy computes a value that lives as long as the node at its first use.
//
// Unlike sync.OnceValue, it does not store a panic. Otherwise one panic would fail every later
// request that needs the value, until the node is restarted.
package lazy

import "sync"

// Values returns a function that returns the results of the first call of compute that has returned.
func Values[T any](compute func() (T, error)) func() (T, error) {
	var (
		mu    sync.Mutex
		done  bool
		value T
		err   error
	)
	return func() (T, error) {
		mu.Lock()
		defer mu.Unlock()
		if !done {
			value, err = compute()
			done = true
		}
		return value, err
	}
}

// Value is Values for a function that cannot fail.
func Value[T any](compute func() T) func() T {
	get := Values(func() (T, error) { return compute(), nil })
	return func() T {
		value, _ := get()
		return value
	}
}
