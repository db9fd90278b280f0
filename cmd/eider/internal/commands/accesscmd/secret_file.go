package accesscmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/installed"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/util/phrase"
)

// secretConfig returns the local configuration, with the path of its secret_file.
func secretConfig(c *cli.Context) (*config.Config, error) {
	conf := config.Default()
	path := c.String(option.Config)
	dir := c.String(option.DataDir)
	if path == "" && dir == "" {
		path = dial.LocalConfigPath()
	}
	if path != "" {
		var err error
		if conf, err = config.Load(path); err != nil {
			return nil, err
		}
		home := filepath.Dir(path)
		service := home == installed.ConfigDir() || home == installed.DataDir()
		if service && conf.SecretFile != "" && !filepath.IsAbs(conf.SecretFile) {
			conf.SecretFile = filepath.Join(home, conf.SecretFile) // the service starts in that directory
		}
	} else if dir != "" {
		conf.SecretFile = filepath.Join(dir, config.SecretFileName)
	}
	if conf.SecretFile == "" {
		return nil, fmt.Errorf(`%s does not set the path; add for example "secret_file": "secret.key" on every node. `+
			`For a node without configuration, select its data directory: -d %s`,
			path, config.DefaultDataDir)
	}
	return conf, nil
}

func initSecret(c *cli.Context) error {
	if err := cmdline.CheckArgs(c, 0, 0, "no argument"); err != nil {
		return err
	}
	conf, err := secretConfig(c)
	if err != nil {
		return err
	}

	nodeCreatesIt := len(conf.Nodes) == 1 && cmdline.FileExists(filepath.Join(filepath.Dir(conf.SecretFile), datadir.IdentityFile))
	if _, err := os.Lstat(conf.SecretFile); errors.Is(err, fs.ErrNotExist) {
		if err := checkNoKeys(c, conf.SecretFile); err != nil {
			return err
		}
	} else if nodeCreatesIt && access.CheckSecret(conf.SecretFile) == nil {
		unchanged := output.FileOutcome{Status: "UNCHANGED", File: conf.SecretFile, Kind: "secret"}
		return output.Outcome(c, unchanged, "%s already exists and stays as it is", conf.SecretFile)
	}

	if err := checkSecretPath(c, conf.SecretFile); err != nil {
		return err
	}
	if err := access.Init(conf.SecretFile); err != nil {
		return err
	}
	if err := nodefiles.Protect(conf.SecretFile); err != nil {
		return err
	}

	output.Written(c, conf.SecretFile, "secret", "", "created %s; copy it to every node, readable only by the user eider", conf.SecretFile)
	return nil
}

// checkSecretPath returns an error if root must not create a secret where the configuration says.
func checkSecretPath(c *cli.Context, path string) error {
	source := cmp.Or(c.String(option.Config), dial.LocalConfigPath())
	if source == "" || (c.IsSet(option.DataDir) && !c.IsSet(option.Config)) {
		return nil
	}
	return nodefiles.CheckWritable(filepath.Dir(source), path)
}

// checkNoKeys returns an error if the cluster already has keys, which a new secret could not
// decrypt. If no node responds, the cluster has probably not been started yet.
func checkNoKeys(c *cli.Context, path string) error {
	if c.Bool("force") {
		return nil
	}
	places, err := dial.NodeAddresses(c, false)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.Context, dial.ProbeTimeout)
	defer cancel()
	for _, p := range places {
		node := client.New(p.Addr)
		keys, err := node.Keys(ctx)
		node.Close()
		if err != nil {
			continue
		}
		if len(keys) > 0 {
			return fmt.Errorf("the cluster already has %s encrypted with another secret; "+
				"copy the original secret_file to %s; a node that has run since its loss prints it with `eider key export-secret`. "+
				"If that file is lost, add --force, and then run `eider key adopt-secret`",
				phrase.Count(len(keys), "TSIG key"), path)
		}
		return nil
	}
	return nil
}

func exportSecret(ctx context.Context, c *cli.Context, node *client.Client, _ struct{}) error {
	file, err := node.ExportSecret(ctx)
	if err != nil {
		return err
	}
	if c.Bool("json") {
		return output.JSON(c, file)
	}
	_, err = fmt.Fprintln(c.App.Writer, file.Secret)
	return err
}

func adoptSecret(ctx context.Context, c *cli.Context, node *client.Client, _ struct{}) error {
	done, err := node.AdoptSecret(ctx)
	return output.Changed(c, done, err)
}
