package main

import (
	"cmp"
	"fmt"
	"os"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/pki"
)

const flagContext = "context"

// contextVariable is the environment variable for the context. It is not a default value of
// --context, since other flags take precedence.
const contextVariable = "EIDER_CONTEXT"

// chosenContext is the context that a command uses.
type chosenContext struct {
	namedContext
	name       string
	isImplicit bool // it is the current context; no flag or variable names it
}

// chooseContext returns the context of a command, or nil if it finds its node in another way. Flags
// precede variables, and those precede the working directory and then the current context.
// credentials are those of the flags and variables.
func chooseContext(c *cli.Context, given credentials) (*chosenContext, error) {
	name, isLocal := c.String(flagContext), c.IsSet(flagConfig) || c.IsSet(flagDataDir)
	switch {
	case name != "" && isLocal:
		return nil, usageErrorf(c, "--context cannot be combined with --config or --data-dir; to select a node of the context, use -n")
	case name != "":
	case isLocal || c.IsSet("socket"):
		return nil, nil
	case os.Getenv(contextVariable) != "" && os.Getenv(socketVariable) != "":
		return nil, usageErrorf(c, "$%s and $%s may name different clusters; unset one, or use --context or --socket",
			contextVariable, socketVariable)
	case os.Getenv(contextVariable) != "":
		name = os.Getenv(contextVariable)
	case currentContextOverride(given) != "":
		return nil, nil
	}
	file, err := loadContexts()
	if err != nil {
		return nil, err
	}
	isImplicit := name == ""
	name = cmp.Or(name, file.Current)
	if name == "" || isImplicit && file.Contexts[name].conflictsWithLocalConfig() {
		return nil, nil
	}
	found, err := file.find(name)
	if err != nil {
		return nil, usageErrorf(c, "%w", err)
	}
	return &chosenContext{found, name, isImplicit}, nil
}

// currentContextOverride returns what selects a node instead of the current context for a command
// without flags, or "".
func currentContextOverride(given credentials) string {
	switch {
	case os.Getenv(contextVariable) != "":
		return "$" + contextVariable
	case os.Getenv(socketVariable) != "":
		return "$" + socketVariable
	case hasLocalNode():
		return "the node in the working directory"
	case given.isRemote() && exists(defaultConfig):
		return localConfigName
	}
	return ""
}

const localConfigName = defaultConfig + " in the working directory"

// conflictsWithLocalConfig reports whether the working directory has a configuration that may describe
// another cluster. That of the same cluster shares an address and a CA with the context: addresses
// alone repeat in separate networks, and a copy of a cluster may have the same CA.
func (x namedContext) conflictsWithLocalConfig() bool {
	if _, err := os.Stat(defaultConfig); err != nil {
		return false
	}
	conf, err := config.Load(defaultConfig)
	if err != nil || !slices.ContainsFunc(conf.Nodes, func(n config.Node) bool { return slices.Contains(x.Addresses, n.OperatorLoc) }) {
		return true
	}
	local, _ := pki.ReadCertificates(conf.CAFile) // an unreadable file matches nothing
	trusted, _ := pki.ReadCertificates(x.CA)
	for _, ca := range local {
		if slices.ContainsFunc(trusted, ca.Equal) {
			return false
		}
	}
	return true
}

// overriddenContextHint returns a further line of advice if the configuration in the working directory
// takes precedence over the current context, or "".
func overriddenContextHint() string {
	f, err := loadContexts()
	if err != nil || f.Current == "" || !f.Contexts[f.Current].conflictsWithLocalConfig() {
		return ""
	}
	return fmt.Sprintf("\n%s takes precedence over the current context; to use the context, add --context %s", localConfigName, f.Current)
}

// checkOneNode returns an error if a command changes only its own node, and the context leaves open
// which one that is.
func (x *chosenContext) checkOneNode(c *cli.Context) error {
	name := commandName(c)
	changesNode := name == "config reload" || name == "cluster recover" && c.Bool("yes")
	if changesNode && len(x.addresses(c)) > 1 && c.String(flagNode) == "" {
		return usageErrorf(c, "the command concerns one node, but context %s has several; select the node with -n or --socket", x.name)
	}
	return nil
}

// addresses returns the addresses of the context, or that of --socket.
func (x *chosenContext) addresses(c *cli.Context) (places []nodeAddress) {
	if socket := c.String("socket"); socket != "" {
		return []nodeAddress{{socket, "--socket"}}
	}
	for _, addr := range x.Addresses {
		places = append(places, nodeAddress{addr, fmt.Sprintf("context %s", x.name)})
	}
	return places
}

// complete returns the given credentials, with those of the context in place of missing ones.
func (x *chosenContext) complete(given credentials) credentials {
	given.ca, given.ofContext = cmp.Or(given.ca, x.CA), true
	if given.cert == "" && given.token == "" {
		given.cert, given.key, given.token = x.Cert, x.Key, x.Token
	}
	return given
}
