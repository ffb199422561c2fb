//go:build !amd64

package prefetch

// load does nothing, because its effect is measured only on x86-64.
func load([]Range) {}
