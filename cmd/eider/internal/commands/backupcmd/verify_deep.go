package backupcmd

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/checkpoint/backup"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/node"
	"github.com/eider-dns/eider/cluster/procedures/restore"
	"github.com/eider-dns/eider/cmd/eider/internal/buildinfo"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/util/atomicfile"
)

const flagSecretFile = "secret-file"

// exitUntested is the status of `backup verify --deep` if it has no result.
const exitUntested = 3

// testedBackup is the output of `backup verify --deep --json`.
type testedBackup struct {
	backupSummary
	Status      string             `json:"status"` // OK or ERROR
	NotRestored []restore.Omission `json:"not_restored"`
}

// verifyDeeply runs `eider backup verify --deep`.
func verifyDeeply(c *cli.Context) error {
	probe, err := os.MkdirTemp("", "eider-verify-")
	if err == nil {
		err = os.Remove(probe)
	}
	if err != nil {
		return untested(c, "cannot create temporary files: %v; set TMPDIR to a writable directory", err)
	}
	opts := restore.Options{WithCredentials: true, WithSettings: true, WithoutKeys: c.Bool(withoutKeys), RetryFor: restorePatience}
	err = withRestorer(c, opts, func(r *restore.Restorer) error { return testBackup(c, r) })
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return untested(c, "%s has too little free space; set TMPDIR to a directory with more", os.TempDir())
	}
	return err
}

// untested prints why the test has no result, and returns its exit status.
func untested(c *cli.Context, format string, a ...any) error {
	output.Notice(c, "backup verify: the backup was not tested: "+format, a...)
	return exit.StatusError(exitUntested)
}

// lacksSpace reports whether a full disk may have caused a failure of the temporary node, whose
// errors do not show that. A failed step has already removed its files, which are up to three copies
// of the data and a checkpoint.
func lacksSpace(file *backup.File) bool {
	const emptyNode = 8 << 20 // bytes
	free, ok := atomicfile.FreeSpace(os.TempDir())
	return ok && free < 4*uint64(file.Size)+emptyNode
}

// testBackup restores the backup into a temporary node, and prints the result.
func testBackup(c *cli.Context, r *restore.Restorer) error {
	secretFile := c.String(flagSecretFile)
	if secretFile != "" {
		if err := access.CheckSecretForNode(secretFile); err != nil {
			return cmdline.Errorf(c, "--%s: %w", flagSecretFile, err)
		}
	} else if !c.Bool(withoutKeys) && r.HasEncryptedKeys() {
		return cmdline.Errorf(c, "the backup has encrypted keys; to test them, give a copy of the cluster's secret_file with --%s, "+
			"or use --%s", flagSecretFile, withoutKeys)
	}

	temporary, err := node.StartTemporary(c.Context, secretFile, buildinfo.Current().Version)
	if err != nil && lacksSpace(r.File()) {
		return syscall.ENOSPC
	}
	if err != nil {
		return untested(c, "cannot start a temporary node: %v", err)
	}

	target := client.New(temporary.Socket)
	report, err := r.Verify(c.Context, target, secretFile)
	isDiskFull := (err != nil || report.Failed()) && lacksSpace(r.File())
	target.Close()
	if err := temporary.Close(); err != nil {
		output.Warning(c, "cannot remove the data of the temporary node: %v", err)
	}

	if err != nil && c.Context.Err() != nil {
		output.Notice(c, "backup verify: the test was interrupted")
		return exit.StatusError(exitUntested)
	}
	if isDiskFull {
		return syscall.ENOSPC
	}
	if err != nil {
		return fmt.Errorf("the backup cannot be restored: %w", err)
	}
	return printTestResult(c, r.File(), &report)
}

// printTestResult prints the summary of the backup, or the items that should have been restored.
func printTestResult(c *cli.Context, file *backup.File, report *restore.Report) (err error) {
	out := testedBackup{summarizeBackup(file), "OK", report.NotRestored}
	lost := slices.DeleteFunc(slices.Clone(report.NotRestored), func(o restore.Omission) bool { return o.Reason != "" })
	if len(lost) > 0 || report.Failed() {
		out.Status = "ERROR"
		err = errors.New("the backup cannot be restored completely")
	}
	switch {
	case c.Bool("json"):
		return errors.Join(output.JSON(c, out), err)
	case err == nil:
		printBackup(c, out.backupSummary)
	default:
		printOmissions(c, lost)
	}
	return err
}
