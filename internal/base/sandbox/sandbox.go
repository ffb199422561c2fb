// Package sandbox explains the errors that the sandbox of fjord.service causes, and that no change of file permissions repairs.
package sandbox

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"syscall"
)

// Advice says how to let the service write to a folder, if its sandbox has caused err. Otherwise it returns "".
func Advice(folder string, err error) string {
	const edit = "Choose a folder elsewhere, or run `systemctl edit fjord`, add %s below [Service], and restart the service."
	switch {
	case os.Getenv("INVOCATION_ID") == "": // systemd sets it
	case errors.Is(err, syscall.EROFS) && isBelow(folder, "/usr", "/etc", "/boot"):
		return "The service's unit makes this folder read-only. " + fmt.Sprintf(edit, "ReadWritePaths="+folder)
	case errors.Is(err, fs.ErrPermission) && isBelow(folder, "/home", "/root") && hidesHome():
		return "The service's unit hides home folders. " + fmt.Sprintf(edit, "ProtectHome=no")
	}
	return ""
}

func isBelow(folder string, parents ...string) bool {
	return slices.ContainsFunc(parents, func(parent string) bool { return strings.HasPrefix(folder+"/", parent+"/") })
}

// hidesHome recognizes ProtectHome=yes, which mounts a folder without any permission there.
func hidesHome() bool {
	info, err := os.Stat("/home")
	return err == nil && info.Mode().Perm() == 0
}
