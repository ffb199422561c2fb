//go:build !linux

package netem

import (
	"errors"
	"os"
)

// OpenTUN fails on systems other than Linux.
func OpenTUN(string) (*os.File, error) { return nil, errors.New("TUN devices need Linux") }
