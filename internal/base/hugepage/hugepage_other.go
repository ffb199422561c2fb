//go:build !linux

package hugepage

import "context"

// Run does nothing on this system.
func Run(context.Context, func() bool) error { return nil }
