package accesscmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/util/sleep"
	"github.com/eider-dns/eider/store/util/suggest"
)

// reencryptionPoll is the interval at which switch-secret reads the progress.
const reencryptionPoll = 250 * time.Millisecond

func newSecretCommand() *cli.Command {
	return command.Local(command.ChangesHost, "new-secret", "create a further secret next to the secret_file", "",
		command.Help("The name of the file is that of the secret_file, a dot, and the ID of the secret. "+
			"Create it once, and give it to every host.\n"+
			"Running nodes detect it, but the cluster keeps its secret until you run `eider key switch-secret`.",
			"eider key new-secret", "eider key new-secret -c cluster-config.json"),
		[]cli.Flag{
			option.ConfigFlag(), option.DataDirFlag(), option.JSONFlag(),
			option.StringFlag("from", "`FILE` with the secret, for example that of an older backup; default: a random secret"),
		},
		newSecret)
}

func listSecretsCommand() *cli.Command {
	return command.Client(command.Reads, "list-secrets", "list the IDs of the secrets, and their use", "",
		command.Help("A secret is new, superseded, current, previous or retired. Its line counts the values that need it, "+
			"and the reachable nodes that have it.\nThe values that no secret of the connected node decrypts follow.",
			"eider key list-secrets", "eider key list-secrets --json"),
		option.ConnectionFlags(option.JSONFlag()), cmdline.NoArgs, listSecrets)
}

func switchSecretCommand() *cli.Command {
	return command.Client(command.Changes, "switch-secret", "encrypt all keys with a new secret", "[ID]",
		command.Help("All members must be reachable, and those with a secret must have the new one. "+
			"ID is needed if there are several new ones.\n"+
			"The command waits until the leader has re-encrypted all keys. If it is interrupted, the leader continues.\n"+
			"Users of the web interface must sign in again. Later backups need the new secret: keep a copy of it off-site.",
			"eider key switch-secret", "eider key switch-secret --timeout 10m"),
		option.RequestFlags(),
		func(c *cli.Context) (string, error) {
			if c.NArg() == 1 && c.Args().First() == "" {
				return "", cmdline.Errorf(c, "the ID is empty")
			}
			return c.Args().First(), cmdline.CheckArgs(c, 0, 1, "at most the ID of a secret")
		},
		switchSecret)
}

func retireSecretCommand() *cli.Command {
	return command.Client(command.Changes, "retire-secret", "retire the previous secrets after a switch", "",
		command.Help("It is refused while a stored value needs one of them. The cluster cannot switch back to a retired secret.\n"+
			"No file is deleted. Keep a copy for as long as you keep the backups that need it.",
			"eider key retire-secret", "eider key retire-secret -c cluster-config.json"),
		option.RequestFlags(), cmdline.NoArgs, retireSecret)
}

func newSecret(c *cli.Context) error {
	if err := cmdline.CheckArgs(c, 0, 0, "no argument"); err != nil {
		return err
	}
	conf, err := secretConfig(c)
	if err != nil {
		return err
	}

	path := conf.SecretFile
	from := c.String("from")
	besideConfig := filepath.Join(filepath.Dir(c.String(option.Config)), path) // as for `eider cluster files`
	if !filepath.IsAbs(path) && cmdline.FileExists(access.SecretFiles(besideConfig)[0]) {
		path = besideConfig
	}

	if _, err := os.Stat(access.SecretFiles(path)[0]); err != nil && from == "" {
		return fmt.Errorf("cannot find the secret to replace: %w; select its configuration with -c, "+
			"or create the first one with `eider key init-secret`", err)
	}
	if err := checkSecretPath(c, path); err != nil {
		return err
	}

	file, id, err := access.AddSecretFile(path, from)
	if err != nil {
		return err
	}
	if err := nodefiles.Protect(file); err != nil {
		return err
	}

	output.Written(c, file, "secret", id, "the secret %s is in %s", id, file)
	if from == "" {
		output.Advice(c, func(c *cli.Context) {
			output.Message(c, "Copy it off-site, and give it to every host: by an invitation, with `eider cluster files`, or as a copy.")
			output.Message(c, "Then run: %s", suggest.Command("eider key switch-secret %v", id))
		})
	}
	return nil
}

func listSecrets(ctx context.Context, c *cli.Context, node *client.Client, _ struct{}) error {
	found, err := node.Secrets(ctx)
	if err != nil {
		return err
	}
	if c.Bool("json") {
		return output.JSON(c, found)
	}
	for _, s := range found.Secrets {
		output.Line(c, "%s\t%s\tvalues=%d nodes=%s", s.ID, s.State, s.Values, strings.Join(s.Nodes, ","))
	}
	for _, label := range found.Undecryptable {
		output.Line(c, "-\tundecryptable\t%s", label)
	}
	return nil
}

func switchSecret(ctx context.Context, c *cli.Context, node *client.Client, id string) (err error) {
	if id == "" {
		if id, err = nextSecret(ctx, node); err != nil {
			return err
		}
	}
	done, err := node.SwitchSecret(ctx, id)
	if err != nil {
		return err
	}
	output.Notice(c, "backups now need the secret %s: keep a copy of its file off-site, and keep the previous one for older backups", id)
	found, err := waitForReencryption(ctx, node, id)
	if err != nil {
		return fmt.Errorf("the cluster has switched, but some keys may still need the previous secret: %w; "+
			"the leader continues, and `eider key list-secrets` shows the progress", err)
	}
	WarnOfUndecryptable(c, found)
	if len(found.IDs(access.SecretPrevious)) > 0 {
		output.Notice(c, "the re-encryption is complete; next, run `eider key retire-secret`")
	}
	return output.Changed(c, done, nil)
}

// ReplaceSecret switches to a secret, waits for the re-encryption, and retires the previous secrets.
func ReplaceSecret(ctx context.Context, node *client.Client, id string) (access.SecretInventory, error) {
	if _, err := node.SwitchSecret(ctx, id); err != nil {
		return access.SecretInventory{}, err
	}
	found, err := waitForReencryption(ctx, node, id)
	if err == nil && len(found.IDs(access.SecretPrevious)) > 0 {
		_, err = node.RetireSecrets(ctx)
	}
	return found, err
}

// nextSecret returns the only new secret, or that of an unfinished replacement.
func nextSecret(ctx context.Context, node *client.Client) (string, error) {
	found, err := node.Secrets(ctx)
	ids := found.IDs(access.SecretNew)
	if len(ids) == 0 && len(found.IDs(access.SecretPrevious)) > 0 {
		ids = found.IDs(access.SecretCurrent)
	}
	switch {
	case err != nil:
		return "", err
	case len(ids) == 0:
		return "", errors.New("no node has a new secret that it can read; create one with `eider key new-secret`, and give it to all hosts")
	case len(ids) > 1:
		return "", fmt.Errorf("the nodes have several new secrets; name one of them: %s", strings.Join(ids, ", "))
	}
	return ids[0], nil
}

func waitForReencryption(ctx context.Context, node *client.Client, id string) (access.SecretInventory, error) {
	for {
		found, err := node.Secrets(ctx)
		if err != nil || (found.Pending() == 0 && slices.Contains(found.IDs(access.SecretCurrent), id)) {
			return found, err
		}
		if !sleep.For(ctx, reencryptionPoll) {
			return found, ctx.Err()
		}
	}
}

func WarnOfUndecryptable(c *cli.Context, found access.SecretInventory) {
	for _, label := range found.Undecryptable {
		output.Warning(c, "no secret of this node decrypts this value, which stays as it is: %s", label)
	}
}

func retireSecret(ctx context.Context, c *cli.Context, node *client.Client, _ struct{}) error {
	found, err := node.Secrets(ctx)
	if err != nil {
		return err
	}
	done, err := node.RetireSecrets(ctx)
	if err != nil {
		return err
	}
	WarnOfUndecryptable(c, found)
	for _, id := range found.IDs(access.SecretPrevious) {
		output.Notice(c, "the secret %s is retired; its files remain, and only older backups need it", id)
	}
	return output.Changed(c, done, nil)
}
