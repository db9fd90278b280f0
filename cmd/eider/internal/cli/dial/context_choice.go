package dial

import (
	"cmp"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/installed"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/contexts"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
)

// chosenContext is the context that a command uses.
type chosenContext struct {
	contexts.Context
	name       string
	isImplicit bool // it is the current context; no flag or variable names it
}

// chooseContext returns the context of a command, or nil if it finds its node in another way. Flags
// precede variables, and those precede the working directory and then the current context.
// given has the credentials of the flags and variables.
func chooseContext(c *cli.Context, given Credentials) (*chosenContext, error) {
	name := c.String(option.Context)
	isLocal := c.IsSet(option.Config) || c.IsSet(option.DataDir)
	switch {
	case name != "" && isLocal:
		return nil, cmdline.Errorf(c, "--context cannot be combined with --config or --data-dir; to select a node of the context, use -n")
	case name != "": // --context names it
	case isLocal || c.IsSet("socket"):
		return nil, nil
	case os.Getenv(option.ContextVariable) != "" && os.Getenv(option.SocketVariable) != "":
		return nil, cmdline.Errorf(c, "$%s and $%s may name different clusters; unset one, or use --context or --socket",
			option.ContextVariable, option.SocketVariable)
	case os.Getenv(option.ContextVariable) != "":
		name = os.Getenv(option.ContextVariable)
	case CurrentContextOverride(given) != "":
		return nil, nil
	}

	file, err := loadContexts(name)
	if err != nil {
		return nil, err
	}

	isImplicit := name == ""
	name = cmp.Or(name, file.Current)
	if name == "" || (isImplicit && contexts.ConflictsWithLocalConfig(file.Contexts[name])) {
		return nil, nil
	}

	found, err := file.Find(name)
	if err != nil {
		return nil, cmdline.Errorf(c, "%w", err)
	}
	return &chosenContext{found, name, isImplicit}, nil
}

// loadContexts returns the contexts in which to look for a name, or for the current one if it is empty.
// Under sudo these are the caller's, if the command would otherwise find neither a context nor a node.
// It then sets contexts.FileVariable for the rest of the process.
func loadContexts(name string) (*contexts.File, error) {
	own, err := contexts.Load()
	if err != nil || os.Getenv(contexts.FileVariable) != "" || !cmdline.IsFile(sudoContextsPath()) {
		return own, err
	}

	if _, ok := own.Contexts[cmp.Or(name, own.Current)]; ok {
		return own, nil
	}
	if name == "" && hasLocalService() {
		return own, nil
	}

	if err := os.Setenv(contexts.FileVariable, sudoContextsPath()); err != nil { // it also selects the caller's revocations
		return nil, err
	}
	return contexts.Load()
}

// hasLocalService reports whether the service of this host has data or an admin socket.
func hasLocalService() bool {
	data, _ := os.ReadDir(installed.DataDir()) // the package leaves it empty
	hasData := slices.ContainsFunc(data, func(e os.DirEntry) bool { return e.Name() != config.DefaultBackupDir })
	return hasData || len(serviceAddresses()) > 0
}

// sudoContextsPath returns the default file with the contexts of the user who ran sudo, or "".
func sudoContextsPath() string {
	home := os.Getenv("SUDO_HOME") // since sudo 1.9.16
	if name := os.Getenv("SUDO_USER"); home == "" && name != "" {
		if caller, err := user.Lookup(name); err == nil {
			home = caller.HomeDir
		}
	}
	if home == "" {
		return ""
	}
	return filepath.Join(home, ".config", "eider", "contexts.json")
}

// checkOwnContexts returns an error if the contexts are those of the caller of sudo, who could not read what root writes.
func checkOwnContexts() error {
	if path := sudoContextsPath(); path != "" && path == os.Getenv(contexts.FileVariable) {
		return fmt.Errorf("%s belongs to the caller of sudo", path)
	}
	return nil
}

// CurrentContextOverride returns what selects a node instead of the current context for a command
// without flags, or "".
func CurrentContextOverride(given Credentials) string {
	switch {
	case os.Getenv(option.ContextVariable) != "":
		return "$" + option.ContextVariable
	case os.Getenv(option.SocketVariable) != "":
		return "$" + option.SocketVariable
	case hasLocalNode():
		return "the node in the working directory"
	case given.isRemote() && cmdline.FileExists(option.DefaultConfig):
		return LocalConfigName
	}
	return ""
}

const LocalConfigName = config.FileName + " in the working directory"

// overriddenContextHint returns a further line of advice if the configuration in the working directory
// takes precedence over the current context, or "".
func overriddenContextHint() string {
	f, err := contexts.Load()
	if err != nil || f.Current == "" || !contexts.ConflictsWithLocalConfig(f.Contexts[f.Current]) {
		return ""
	}
	return fmt.Sprintf("\n%s takes precedence over the current context; to use the context, add --context %s", LocalConfigName, f.Current)
}

// checkOneNode returns an error if a command changes only its own node, and the context leaves open
// which one that is.
func (cc *chosenContext) checkOneNode(c *cli.Context) error {
	name := cmdline.CommandName(c)
	changesNode := name == "config reload" || (name == "cluster recover" && c.Bool("yes"))
	if changesNode && len(cc.addresses(c)) > 1 && c.String(option.Node) == "" {
		return cmdline.Errorf(c, "the command concerns one node, but context %s has several; select the node with -n or --socket", cc.name)
	}
	return nil
}

// addresses returns the addresses of the context, or that of --socket.
func (cc *chosenContext) addresses(c *cli.Context) (places []nodeAddress) {
	if socket := c.String("socket"); socket != "" {
		return []nodeAddress{{socket, "--socket"}}
	}
	for _, addr := range cc.Addresses {
		places = append(places, nodeAddress{addr, fmt.Sprintf("context %s", cc.name)})
	}
	return places
}

// complete returns the given credentials, with those of the context in place of missing ones.
func (cc *chosenContext) complete(given Credentials) Credentials {
	given.CA = cmp.Or(given.CA, cc.CA)
	given.ofContext = true
	if given.Cert == "" && given.Token == "" {
		given.Cert = cc.Cert
		given.Key = cc.Key
		given.Token = cc.Token
	}
	return given
}
