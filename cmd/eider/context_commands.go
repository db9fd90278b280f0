package main

import (
	"fmt"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/pki"
)

func contextCommands() *cli.Command {
	return group("context", "name the clusters that you administer from this host",
		localCommand(kindOther, "add", "store the addresses and credentials of a cluster", "NAME ADDRESS...",
			helpText("Each ADDRESS is the operator_loc of a node, HOST[:PORT]; the default port is "+defaultOperatorPort+". "+
				"Commands use the first node that responds,\n"+
				"and continue on another one if it fails. The context contains the paths of the certificates, or a copy of the token.\n"+
				"The command connects to no node.",
				"eider context add prod 192.0.2.1 192.0.2.2 192.0.2.3 --ca tls/ca.pem --cert tls/operator-admin.pem",
				"eider context add ci ns1.example.org:8053 --ca ca.pem --token-file - < token"),
			append(remoteFlags(), boolFlag("force", "replace an existing context"), jsonFlag()),
			withArgs(2, -1, "NAME or ADDRESS", editingContexts(addContext))),
		localCommand(kindOther, "use", "make a context the default of all commands", "NAME",
			helpText("Other ways to select a node take precedence: the options, $EIDER_CONTEXT, $EIDER_SOCKET, "+
				"a node in the working directory,\n"+
				"and a cluster-config.json of another cluster in that directory. Commands that make changes name the context.",
				"eider context use prod",
				"eider zone list --context staging                        (another context for one command)"),
			[]cli.Flag{jsonFlag()},
			withArgs(1, 1, "the NAME of a context", editingContexts(useContext))),
		localCommand(kindReads, "list", "list the contexts", "",
			helpText("A star marks the current context. Tokens are not shown.", "eider context list"),
			[]cli.Flag{jsonFlag()},
			withArgs(0, 0, "no argument", listContexts)),
		localCommand(kindOther, "remove", "remove a context", "NAME",
			helpText("Its certificate or token stays valid; see `eider certificate revoke` and `eider token remove`.",
				"eider context remove staging"),
			[]cli.Flag{jsonFlag()},
			withArgs(1, 1, "the NAME of a context", editingContexts(removeContext))))
}

// defaultOperatorPort is the port of operator_loc that `eider cluster init` uses.
const defaultOperatorPort = "8053"

var contextNamePattern = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9._-]*$`)

// withArgs returns an action that first checks the number of arguments; see checkArgs.
func withArgs(low, high int, what string, run cli.ActionFunc) cli.ActionFunc {
	return func(c *cli.Context) error {
		if err := checkArgs(c, low, high, what); err != nil {
			return err
		}
		return run(c)
	}
}

// editingContexts returns an action that reads the contexts and calls run, while no other command
// changes them.
func editingContexts(run func(c *cli.Context, f *contextFile) error) cli.ActionFunc {
	return func(c *cli.Context) error {
		lock, err := lockContexts()
		if err != nil {
			return err
		}
		defer lock.Close()
		f, err := loadContexts()
		if err != nil {
			return err
		}
		return run(c, f)
	}
}

func addContext(c *cli.Context, f *contextFile) error {
	name := c.Args().First()
	if !contextNamePattern.MatchString(name) {
		return usageErrorf(c, "invalid context name %q; use letters, digits, '.', '-' or '_'; for example \"prod\"", name)
	}
	added, err := parseContext(c)
	if err != nil {
		return err
	}
	if _, exists := f.Contexts[name]; exists && !c.Bool("force") {
		return fmt.Errorf("the context %q already exists; replace it with --force, or use another name", name)
	}
	if f.Contexts == nil {
		f.Contexts = map[string]namedContext{}
	}
	f.Contexts[name] = added
	return saveContexts(c, f, describeContext(f, name))
}

// parseContext returns the context that the command line describes, if its files are usable.
func parseContext(c *cli.Context) (x namedContext, err error) {
	for _, text := range c.Args().Tail() {
		addr, ok := parseOperatorAddress(text)
		if !ok {
			return x, usageErrorf(c, "invalid address %q; for example 192.0.2.1 or ns1.example.org:8053", text)
		}
		if !slices.Contains(x.Addresses, addr) {
			x.Addresses = append(x.Addresses, addr)
		}
	}
	given, err := parseCredentials(c)
	if err == nil {
		err = given.checkTokenVariable()
	}
	switch {
	case err != nil:
		return x, err
	case given.ca == "":
		return x, usageErrorf(c, "%w", errNoCA)
	case given.cert == "" && given.token == "":
		return x, usageErrorf(c, "a credential is missing; use --cert or --token-file")
	}
	if _, err := (pki.Client{CA: given.ca, Cert: given.cert, Key: given.key}).Config(); err != nil {
		return x, err
	}
	x.CA, x.Cert, x.Key, x.Token = given.ca, given.cert, given.key, given.token
	for _, path := range []*string{&x.CA, &x.Cert, &x.Key} {
		if *path != "" && err == nil {
			*path, err = filepath.Abs(*path)
		}
	}
	return x, err
}

// parseOperatorAddress returns HOST[:PORT] with a port.
func parseOperatorAddress(text string) (addr string, ok bool) {
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		host, port = strings.Trim(text, "[]"), defaultOperatorPort
	}
	number, err := strconv.ParseUint(port, 10, 16)
	return net.JoinHostPort(host, port), err == nil && number > 0 && host != "" && !strings.ContainsAny(host, "/,= ")
}

func useContext(c *cli.Context, f *contextFile) error {
	f.Current = c.Args().First()
	if _, err := f.find(f.Current); err != nil {
		return err
	}
	defer noteContextOverride(c, f)
	return saveContexts(c, f, describeContext(f, f.Current))
}

// noteContextOverride prints a notice if commands do not use the current context.
func noteContextOverride(c *cli.Context, f *contextFile) {
	override := currentContextOverride(credentials{})
	if override == "" && f.Contexts[f.Current].conflictsWithLocalConfig() {
		override = localConfigName
	}
	if override != "" {
		printNotice(c, "%s takes precedence over the current context", override)
	}
}

func removeContext(c *cli.Context, f *contextFile) error {
	name := c.Args().First()
	if _, ok := f.Contexts[name]; !ok {
		_, err := f.find(name)
		return err
	}
	if f.Current == name {
		f.Current = ""
	}
	removed := describeContext(f, name)
	delete(f.Contexts, name)
	return saveContexts(c, f, removed)
}

// saveContexts saves the contexts, and prints the one that was changed.
func saveContexts(c *cli.Context, f *contextFile, changed contextInfo) error {
	if err := f.save(); err != nil {
		return err
	}
	if c.Bool("json") {
		return writeJSON(c, changed)
	}
	printLine(c, "OK context=%s", changed.Name)
	return nil
}

// contextInfo describes a context without its token, in the output of --json.
type contextInfo struct {
	Name      string   `json:"name"`
	Current   bool     `json:"current"`
	Addresses []string `json:"addresses"`
	CA        string   `json:"ca"`
	Cert      string   `json:"cert,omitempty"`
	HasToken  bool     `json:"has_token"`
}

func describeContext(f *contextFile, name string) contextInfo {
	x := f.Contexts[name]
	return contextInfo{name, name == f.Current, append([]string{}, x.Addresses...), x.CA, x.Cert, x.Token != ""}
}

func listContexts(c *cli.Context) error {
	f, err := loadContexts()
	if err != nil {
		return err
	}
	all := []contextInfo{}
	for _, name := range f.names() {
		all = append(all, describeContext(f, name))
	}
	if c.Bool("json") {
		return writeJSON(c, all)
	}
	if f.Current != "" {
		defer noteContextOverride(c, f)
	}
	w := tabwriter.NewWriter(c.App.Writer, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "CURRENT\tNAME\tADDRESSES\tCREDENTIAL")
	for _, x := range all {
		mark, credential := "", x.Cert
		if x.Current {
			mark = "*"
		}
		if x.HasToken {
			credential = "token"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", mark, x.Name, strings.Join(x.Addresses, ","), credential)
	}
	return w.Flush()
}
