package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eider/node"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/gss"
	"github.com/eider-dns/eider/store/newfile"
	"github.com/eider-dns/eider/store/record"
)

const flagSecretFile = "secret-file"

// exitUntested is the status of `backup verify --deep` if it has no result.
const exitUntested = 3

// testedBackup is the output of `backup verify --deep --json`.
type testedBackup struct {
	backupSummary
	Status      string     `json:"status"` // OK or ERROR
	NotRestored []omission `json:"not_restored"`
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
	err = withRestorer(c, (*restorer).testBackup)
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return untested(c, "%s has too little free space; set TMPDIR to a directory with more", os.TempDir())
	}
	return err
}

// untested prints why the test has no result, and returns its exit status.
func untested(c *cli.Context, format string, a ...any) error {
	printNotice(c, "backup verify: the backup was not tested: "+format, a...)
	return statusError(exitUntested)
}

// lacksSpace reports whether a full disk may have caused a failure of the temporary node, whose
// errors do not show that. A failed step has already removed its files, which are up to three copies
// of the data and a checkpoint.
func (r *restorer) lacksSpace() bool {
	const emptyNode = 8 << 20 // bytes
	free, ok := newfile.FreeSpace(os.TempDir())
	return ok && free < 4*uint64(r.file.Size)+emptyNode
}

// testBackup restores the backup into a temporary node, and prints the result.
func (r *restorer) testBackup() error {
	c, secretFile := r.c, r.c.String(flagSecretFile)
	if secretFile != "" {
		if err := access.CheckSecretForNode(secretFile); err != nil {
			return usageErrorf(c, "--%s: %w", flagSecretFile, err)
		}
	} else if !c.Bool(withoutKeys) && r.hasEncryptedKeys() {
		return usageErrorf(c, "the backup has encrypted keys; to test them, give a copy of the cluster's secret_file with --%s, "+
			"or use --%s", flagSecretFile, withoutKeys)
	}
	temporary, err := node.StartTemporary(c.Context, secretFile, currentBuild().Version)
	if err != nil && r.lacksSpace() {
		return syscall.ENOSPC
	}
	if err != nil {
		return untested(c, "cannot start a temporary node: %v", err)
	}
	r.node, r.isTest, r.withCredentials, r.patience = client.New(temporary.Socket), true, true, restorePatience
	report, err := r.restoreForTest(c.Context)
	isDiskFull := (err != nil || r.failures > 0) && r.lacksSpace()
	r.node.Close()
	if err := temporary.Close(); err != nil {
		printWarning(c, "cannot remove the data of the temporary node: %v", err)
	}
	if err != nil && c.Context.Err() != nil {
		printNotice(c, "backup verify: the test was interrupted")
		return statusError(exitUntested)
	}
	if isDiskFull {
		return syscall.ENOSPC
	}
	if err != nil {
		return fmt.Errorf("the backup cannot be restored: %w", err)
	}
	return r.printTestResult(&report)
}

// hasEncryptedKeys reports whether the backup has TSIG keys, a keytab or signed zones.
func (r *restorer) hasEncryptedKeys() bool {
	isSigned := func(zone *savedZone) bool { return r.setting(zone, record.ZoneDNSSEC) != nil }
	return access.KeyCount(r.view) > 0 || gss.HasKeytab(r.view) || slices.ContainsFunc(r.zones, isSigned)
}

// restoreForTest restores the backup, and counts each TSIG key that the node cannot decrypt as a
// failure.
func (r *restorer) restoreForTest(ctx context.Context) (report restoreReport, err error) {
	if err := r.inspectCluster(ctx); err != nil {
		return report, err
	}
	if err := r.run(ctx); err != nil {
		return report, err
	}
	keys, err := r.node.Keys(ctx)
	if err != nil {
		return report, err
	}
	for _, key := range keys {
		if !key.Usable && !r.c.Bool(withoutKeys) {
			r.failures++
			printNotice(r.c, "backup verify: %s does not decrypt the TSIG key %s", r.c.String(flagSecretFile), key.Name)
		}
	}
	unusable, err := r.findUnusableKeytabs(ctx)
	if err != nil {
		return report, err
	}
	if len(unusable) > 0 && !r.c.Bool(withoutKeys) {
		r.failures++
		printNotice(r.c, "backup verify: %s does not decrypt the keytab of %s", r.c.String(flagSecretFile), unusable[0].Principal)
	}
	after, err := r.finalState(ctx)
	if err != nil {
		return report, err
	}
	return r.report(after), nil
}

// printTestResult prints the summary of the backup, or the items that should have been restored.
func (r *restorer) printTestResult(report *restoreReport) (err error) {
	out := testedBackup{summarizeBackup(r.file), "OK", report.NotRestored}
	lost := slices.DeleteFunc(slices.Clone(report.NotRestored), func(o omission) bool { return o.Reason != "" })
	if len(lost) > 0 || r.failures > 0 {
		out.Status, err = "ERROR", errors.New("the backup cannot be restored completely")
	}
	switch {
	case r.c.Bool("json"):
		return errors.Join(writeJSON(r.c, out), err)
	case err == nil:
		printBackup(r.c, out.backupSummary)
	default:
		r.printOmissions(lost)
	}
	return err
}
