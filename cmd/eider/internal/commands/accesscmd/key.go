package accesscmd

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// parseNewKey returns the key that the command line describes, with a random secret by default.
func parseNewKey(c *cli.Context) (k client.Key, err error) {
	if typed := c.Args().First(); zonefile.NameMistake(typed) != "" && cmdline.IsFile(typed) {
		return k, cmdline.Errorf(c, "%s is a file, not a name; import its key with NAME, --algorithm and --secret", typed)
	}

	name, err := keyNameArg(c)
	if err != nil {
		return k, err
	}
	algorithm, _, err := tsig.ParseAlgorithm(c.String("algorithm"))
	if err != nil {
		return k, cmdline.Errorf(c, "--algorithm: %w", err)
	}
	secret := make([]byte, algorithm.Size())
	rand.Read(secret) //nolint:errcheck // never returns an error
	if text := c.String("secret"); text != "" {
		if secret, err = tsig.ParseSecret(text); err != nil {
			return k, cmdline.Errorf(c, "--secret: %w", err)
		}
	}
	return client.Key{Name: name.String(), Algorithm: c.String("algorithm"), Secret: base64.StdEncoding.EncodeToString(secret)}, nil
}

func addKey(ctx context.Context, c *cli.Context, node *client.Client, k client.Key) error {
	done, err := node.AddKey(ctx, k)
	if err := output.Changed(c, done, err); err != nil {
		return err
	}

	if typed := c.Args().First(); cmdline.IsFile(typed) && !c.IsSet("secret") {
		output.Notice(c, "the secret of this key is new, and the file %s was not read; to import a key, give --algorithm and --secret",
			typed)
	}
	return nil
}

// keyNameArg parses the name of a key, the only argument.
func keyNameArg(c *cli.Context) (record.Name, error) {
	if err := cmdline.CheckArgs(c, 1, 1, "the NAME of a key"); err != nil {
		return "", err
	}
	name, err := record.ParseName(c.Args().First())
	if err != nil {
		return "", cmdline.Errorf(c, "%w", err)
	}
	return name.Lower(), nil
}

func formatKeyInfo(k *access.KeyInfo) string {
	if !k.Usable {
		return fmt.Sprintf("%s\t%s\tcannot be decrypted by this node", k.Name, k.Algorithm)
	}
	return fmt.Sprintf("%s\t%s", k.Name, k.Algorithm)
}

// keyExport selects a key and the format to print it in.
type keyExport struct {
	name   record.Name
	format string
}

func parseKeyExport(c *cli.Context) (e keyExport, err error) {
	if e.name, err = keyNameArg(c); err != nil {
		return e, err
	}
	e.format = c.String("format")
	if e.format != "nsupdate" && e.format != "knot" && e.format != "knsupdate" {
		return e, cmdline.Errorf(c, "--format: unknown format %q; valid formats: nsupdate, knot, knsupdate; BIND reads the first", e.format)
	}
	return e, nil
}

func exportKey(ctx context.Context, c *cli.Context, node *client.Client, e keyExport) error {
	k, err := node.Key(ctx, e.name)
	if err != nil {
		return err
	}
	if c.Bool("json") {
		return output.JSON(c, k)
	}
	fmt.Fprint(c.App.Writer, formatKey(k, e.format))
	return nil
}

// formatKey formats a key for other programs. Knot does not support truncated MACs.
func formatKey(k client.Key, format string) string {
	name := strings.TrimSuffix(k.Name, ".")
	base := strings.Join(strings.SplitN(k.Algorithm, "-", 3)[:2], "-")
	switch format {
	case "knot":
		return fmt.Sprintf("key:\n  - id: %s\n    algorithm: %s\n    secret: %s\n", name, base, k.Secret)
	case "knsupdate":
		return fmt.Sprintf("%s:%s:%s\n", base, name, k.Secret)
	}
	return fmt.Sprintf("key %q {\n\talgorithm %s;\n\tsecret %q;\n};\n", name, k.Algorithm, k.Secret)
}

func rotateKeyCommand() *cli.Command {
	return command.Client(command.ChangesAccess, "rotate", "give a TSIG key a new secret, and end the old one", "NAME",
		command.Help("Clients are refused until they have the new secret; `eider key export NAME` shows it.\n"+
			"The key keeps its algorithm, its access rules, its zone settings and its records.",
			"eider key rotate ddns-key && eider key export ddns-key > ddns.key",
			"eider key rotate transfer-key --secret \"$(cat transfer.secret)\""),
		option.RequestFlags(option.StringFlag("secret", "secret in `BASE64`; default: a random one")),
		parseKeyRotation, rotateKey)
}

func rotateKey(ctx context.Context, c *cli.Context, node *client.Client, k client.Key) error {
	done, err := node.RotateKey(ctx, k)
	if err := output.Changed(c, done, err); err != nil || c.Bool("json") || output.DryRunOf(c) != nil {
		return err
	}

	output.Notice(c, "the old secret is no longer valid; give the new one to all clients and servers that use the key: %s",
		suggest.Command("eider key export %v", k.Name))
	return nil
}

func parseKeyRotation(c *cli.Context) (client.Key, error) {
	if _, err := tsig.ParseSecret(c.String("secret")); err != nil && c.IsSet("secret") {
		return client.Key{}, cmdline.Errorf(c, "--secret: %w", err)
	}
	name, err := keyNameArg(c)
	if err != nil {
		return client.Key{}, err
	}
	return client.Key{Name: name.String(), Secret: c.String("secret")}, nil
}
