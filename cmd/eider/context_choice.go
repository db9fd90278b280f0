package main

import (
	"cmp"
	"fmt"
	"os"

	"github.com/urfave/cli/v2"
)

const flagContext = "context"

// contextVariable is the environment variable for the context. It is not a default value of
// --context, since other flags take precedence.
const contextVariable = "EIDER_CONTEXT"

// chosenContext is the context that a command uses.
type chosenContext struct {
	namedContext
	name string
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
	name = cmp.Or(name, file.Current)
	if name == "" {
		return nil, nil
	}
	found, err := file.find(name)
	if err != nil {
		return nil, usageErrorf(c, "%w", err)
	}
	return &chosenContext{found, name}, nil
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
		return defaultConfig + " in the working directory"
	}
	return ""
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
