package setupcmd

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/util/sleep"
	"github.com/eider-dns/eider/store/util/suggest"
)

// After a replacement of the secret, a host has several, and the oldest is in the secret_file. A new
// cluster must not return to that one, which may be stolen. No file is moved or deleted: old backups
// need the old secrets, and the other hosts must keep the same secret_file. Instead, the host gets a
// "record", a file that names the current and the retired secrets for its node (access.ReadSecretRecord).

// secretIDs returns the fingerprints of the secret_file at path, and of the further secrets next to it.
func secretIDs(path string) []string { return access.NewSecret(path).FileIDs() }

// recordedChoice returns the record next to the secret_file at path, and reports whether it shows which
// secret is current. Only a retirement is final: the cluster may have switched to any other secret since.
func recordedChoice(path string) (choice access.SecretChoice, isCertain bool) {
	choice = access.ReadSecretRecord(path)
	usable := slices.DeleteFunc(secretIDs(path), func(id string) bool { return slices.Contains(choice.Retired, id) })
	return choice, len(usable) == 1 && usable[0] == choice.Current
}

// chooseOwnSecret returns the record for a new cluster that keeps the secrets at path. named is the value
// of --secret. The result is zero if the node needs no record.
func chooseOwnSecret(path, named string) (choice access.SecretChoice, err error) {
	ids := secretIDs(path)
	recorded, isCertain := recordedChoice(path)
	if named == "" {
		isOnlySecret := len(ids) == 1 && !slices.Contains(recorded.Retired, ids[0])
		switch {
		case len(ids) == 0, isOnlySecret:
			return choice, nil
		case isCertain:
			return recorded, nil
		}
		return choice, fmt.Errorf("no cluster was created, since this host does not know which secret is current, and an earlier one "+
			"may be stolen; add --secret with the file of the secret that `eider backup verify FILE` names for your latest backup\n"+
			"this host has: %s", strings.Join(access.SecretFiles(path), ", "))
	}

	choice.Current, err = access.SecretIDOf(named)
	if err != nil {
		return choice, fmt.Errorf("--secret: %w", err)
	}
	if err := nodefiles.CheckNotRetired(choice.Current, recorded, access.ReadSecretRecord(named)); err != nil {
		return choice, err
	}

	choice.Retired = recorded.Retired
	choice.Previous = slices.DeleteFunc(ids, func(id string) bool { return id == choice.Current || slices.Contains(choice.Retired, id) })
	if len(choice.Previous)+len(choice.Retired) == 0 && cmdline.FileExists(access.SecretFiles(path)[0]) {
		return access.SecretChoice{}, nil // it is the only secret of the host
	}
	return choice, nil
}

// chooseFirstSecret is chooseOwnSecret for a host without a configuration, which copies the secret_file
// named and the further secrets next to it.
func chooseFirstSecret(path, named string) (access.SecretChoice, error) {
	if named == "" {
		return chooseOwnSecret(path, "")
	}

	recorded, isCertain := recordedChoice(named)
	if isCertain && len(secretIDs(named)) > 1 {
		return recorded, nil
	}

	id, err := access.SecretIDOf(named)
	if err != nil { // the file may be gone, while further secrets remain next to it
		return access.SecretChoice{}, nil
	}
	return access.SecretChoice{}, nodefiles.CheckNotRetired(id, recorded)
}

// warnAboutFurtherSecrets warns if the secret_file named becomes current although further secrets are next to it.
// Without a record, it may be retired or not.
func (h *host) warnAboutFurtherSecrets(named string) {
	if named == "" || !mayBeReplaced(named) {
		return
	}

	output.Warning(h.c, "the new cluster uses the secret in %s, although further secrets are next to it; if it is retired or stolen, "+
		"run `eider cluster rekey` after the restore", named)
}

// mayBeReplaced reports whether one of the secrets next to a file may be its successor.
func mayBeReplaced(named string) bool {
	first := strings.TrimSuffix(named, filepath.Ext(named))
	if first == named || !access.IsSecretFile(first, named) {
		return len(secretIDs(named)) > 1
	}

	// The secret in the first file is the oldest.
	_, isCertain := recordedChoice(first)
	return !isCertain && slices.ContainsFunc(access.SecretFiles(first), func(file string) bool {
		return !nodefiles.SameFile(file, first) && !nodefiles.SameFile(file, named)
	})
}

// installChoice writes a record for the secret_file at path, unless it is zero. It first adds the secret in
// the file named, if the host lacks it.
func (h *host) installChoice(path, named string, choice access.SecretChoice) error {
	if choice.Current == "" {
		return nil
	}
	if err := nodefiles.CheckWritable(h.dir, path, access.SecretRecordPath(path)); err != nil {
		return err
	}

	if named != "" && !slices.Contains(secretIDs(path), choice.Current) {
		if _, _, err := access.AddSecretFile(path, named); err != nil {
			return err
		}
	}
	if err := access.WriteSecretRecord(path, choice); err != nil {
		return err
	}

	output.Notice(h.c, "the new cluster uses the secret %s; the other secrets of this host only decrypt older backups", choice.Current)
	return nodefiles.Protect(append(access.SecretFiles(path), access.SecretRecordPath(path))...)
}

// awaitChoice waits until a new cluster has stored the record of this host, which it only does while it
// has one member.
func (h *host) awaitChoice(choice access.SecretChoice) error {
	if len(choice.Previous)+len(choice.Retired) == 0 {
		return nil
	}

	ctx, cancel := context.WithTimeout(h.c.Context, h.c.Duration("timeout"))
	defer cancel()
	node := h.connect()
	defer node.Close()

	isReplaced := func(s access.SecretInfo) bool { return s.State != access.SecretCurrent && s.State != access.SecretNew }
	for {
		found, err := node.Secrets(ctx)
		if err == nil && slices.ContainsFunc(found.Secrets, isReplaced) {
			return nil
		}
		if !sleep.For(ctx, pollInterval) {
			return fmt.Errorf("the cluster exists, but has not stored its secret; before you invite hosts, run `%s`",
				h.command(suggest.Command("eider key switch-secret %v", choice.Current)))
		}
	}
}
