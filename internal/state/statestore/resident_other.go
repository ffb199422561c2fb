//go:build !linux

package statestore

func dropPages(uintptr, int64) {}
