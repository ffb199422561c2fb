package prefetch

//go:noescape
func load(ranges []Range)
