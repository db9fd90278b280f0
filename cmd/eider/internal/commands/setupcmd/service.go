package setupcmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/cluster/config/installed"
)

const serviceName = "eider" // of the unit, and of its user

// service is the systemd unit of examples/eider.service.
type service struct{ uid, gid int }

func findService() (*service, error) {
	const alternative = ", or keep all files in a directory with --dir DIR"
	account, err := user.Lookup(serviceName)
	switch {
	case !installed.HasSystemd():
		return nil, errors.New("this host does not run systemd; keep all files in a directory with --dir DIR")
	case os.Geteuid() != 0:
		return nil, errors.New("setting up the service requires root; use sudo" + alternative)
	case err != nil:
		return nil, errors.New("the user eider does not exist; install the package" + alternative)
	}
	uid, uidErr := strconv.Atoi(account.Uid)
	gid, gidErr := strconv.Atoi(account.Gid)
	return &service{uid, gid}, errors.Join(uidErr, gidErr)
}

// serviceState returns "active", "activating", "inactive" or another state of systemd.
func serviceState(ctx context.Context) string {
	out, _ := exec.CommandContext(ctx, "systemctl", "is-active", serviceName).Output() // fails unless it is active
	return string(bytes.TrimSpace(out))
}

// startService enables the service, and makes it use the current files.
func startService(ctx context.Context, needsRestart bool) error {
	if serviceState(ctx) != "active" {
		return systemctl(ctx, "enable", "--now")
	}
	if err := systemctl(ctx, "enable"); err != nil || !needsRestart { // a node notices new certificates and secrets
		return err
	}
	return systemctl(ctx, "restart")
}

func systemctl(ctx context.Context, args ...string) error {
	args = append(args, serviceName)
	if out, err := exec.CommandContext(ctx, "systemctl", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("systemctl %s: %w: %s", strings.Join(args, " "), err, bytes.TrimSpace(out))
	}
	return nil
}
