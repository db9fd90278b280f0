package clustercmd

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/contexts"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/cmd/eider/internal/commands/certcmd"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/util/atomicfile"
	"github.com/eider-dns/eider/store/util/suggest"
)

// initialOperator is the default of --operator.
const initialOperator = "admin"

// newCluster contains the files that `cluster init` writes.
type newCluster struct {
	certcmd.Store
	dir           string
	configText    []byte
	operator      pki.Name
	ca            *pki.CA
	trustedCAs    []*x509.Certificate // certificates for tls.ca_file
	hasNewCA      bool
	oldSecretFile string // secret file of the cluster to replace; "" for a new secret
}

func initCluster(c *cli.Context) error {
	if err := cmdline.CheckArgs(c, 0, 1, "a DIR"); err != nil {
		return err
	}

	n, err := planCluster(c)
	if err != nil {
		return err
	}

	if err := n.checkNoneExists(); err != nil {
		return err
	}
	if n.oldSecretFile != "" {
		if err := access.CheckSecret(n.oldSecretFile); err != nil {
			return fmt.Errorf("--secret: %w", err)
		}

		id, _ := access.SecretIDOf(n.oldSecretFile) // checked above
		if err := nodefiles.CheckNotRetired(id, access.ReadSecretRecord(n.oldSecretFile)); err != nil {
			return err
		}
		if len(access.SecretFiles(n.oldSecretFile)) > 1 {
			output.Warning(c, "a new cluster uses the secret in %s, although further secrets are next to it; "+
				"if it is retired or stolen, run `eider key switch-secret` before the restore", n.oldSecretFile)
		}
	}

	if err := n.openCA(c.String("ca")); err != nil {
		return err
	}
	if err := n.writeFiles(c); err != nil {
		return err
	}
	output.Advice(c, n.printNextSteps)
	return nil
}

// planCluster parses the command line. It writes nothing, so a usage error has no effect.
func planCluster(c *cli.Context) (*newCluster, error) {
	nodes, err := parseInitialNodes(c)
	if err != nil {
		return nil, err
	}
	text, conf, err := config.InitialConfig(c.String("cluster"), nodes)
	if err != nil {
		return nil, cmdline.Errorf(c, "%w", err)
	}

	n := &newCluster{
		dir:           c.Args().First(),
		configText:    text,
		oldSecretFile: c.String("secret"),
		operator:      pki.Name{Cluster: conf.Cluster, Role: pki.RoleOperator, ID: c.String("operator")},
	}
	for _, node := range conf.Nodes {
		if err := (pki.Name{Cluster: conf.Cluster, Role: pki.RoleNode, ID: node.ID}).Check(); err != nil {
			return nil, cmdline.Errorf(c, "%w", err)
		}
	}
	if err := n.operator.Check(); err != nil {
		return nil, cmdline.Errorf(c, "%w", err)
	}

	if n.dir == "" {
		n.dir = "."
	}
	n.Config = conf
	n.ConfigPath = filepath.Join(n.dir, config.FileName)
	n.CAFile = filepath.Join(n.dir, filepath.FromSlash(config.InitialCAFile))
	n.CAKey = filepath.Join(filepath.Dir(n.CAFile), config.CAKeyName)
	for i := range conf.Nodes { // paths in the configuration are relative to the directory of the node
		conf.Nodes[i].CertFile, conf.Nodes[i].KeyFile = config.NodeFiles(filepath.Dir(n.CAFile), conf.Nodes[i].ID)
	}
	return n, nil
}

// parseInitialNodes returns the nodes that --node, --witness and --listen describe.
func parseInitialNodes(c *cli.Context) ([]config.Node, error) {
	if len(c.StringSlice(option.Node)) == 0 {
		return nil, cmdline.Errorf(c, "--node is missing; for example --node ns1=192.0.2.1")
	}

	var nodes []config.Node
	for _, text := range c.StringSlice(option.Node) {
		node, err := config.ParseInitialNode(text)
		if err != nil {
			return nil, cmdline.Errorf(c, "--node: %w", err)
		}
		nodes = append(nodes, node)
	}

	for _, text := range c.StringSlice(option.Witness) {
		node, err := config.ParseInitialWitness(text)
		if err != nil {
			return nil, cmdline.Errorf(c, "--witness: %w", err)
		}
		nodes = append(nodes, node)
	}

	for _, text := range c.StringSlice("listen") {
		id, address, _ := strings.Cut(text, "=")
		i := slices.IndexFunc(nodes, func(n config.Node) bool { return n.ID == id })
		if i < 0 {
			return nil, cmdline.Errorf(c, "--listen: %q is not ID=ADDRESS of one of the nodes; for example ns1=10.0.0.5", text)
		}
		if err := nodes[i].ListenOn(address); err != nil {
			return nil, cmdline.Errorf(c, "--listen: %w", err)
		}
	}
	return nodes, nil
}

func (n *newCluster) secretFile() string { return filepath.Join(n.dir, config.SecretFileName) }

// checkNoneExists returns an error if any of the files to write exists.
func (n *newCluster) checkNoneExists() error {
	cert, key := config.OperatorFiles(filepath.Dir(n.CAFile), n.operator.ID)
	files := []string{n.ConfigPath, n.CAFile, n.CAKey, n.secretFile(), cert, key}
	for _, node := range n.Config.Nodes {
		files = append(files, node.CertFile, node.KeyFile)
	}

	var there []string
	for _, file := range files {
		if _, err := os.Lstat(file); err == nil {
			there = append(there, file)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}

	if len(there) > 0 {
		return fmt.Errorf("files already exist: %s; choose another DIR or move them", strings.Join(there, ", "))
	}
	return nil
}

// openCA sets n.ca and n.trustedCAs. If own is empty, it creates a CA in memory. Otherwise own is
// CERT:KEY, and n.CAKey becomes the path of that key.
func (n *newCluster) openCA(own string) (err error) {
	if own == "" {
		n.hasNewCA = true
		if n.ca, err = pki.NewCA(n.Config.Cluster, time.Now(), pki.CALife); err == nil {
			n.trustedCAs = []*x509.Certificate{n.ca.Cert}
		}
		return err
	}

	at := strings.LastIndexByte(own, ':')
	if at <= 0 || at == len(own)-1 {
		return fmt.Errorf("--ca: %q is not CERT:KEY; for example company-ca.pem:company-ca.key", own)
	}
	if n.ca, err = pki.LoadCA(own[:at], own[at+1:]); err != nil {
		return fmt.Errorf("--ca: %w", err)
	}

	if n.CAKey, err = filepath.Abs(own[at+1:]); err != nil { // absolute, because the path is printed for use in other directories
		return err
	}
	n.trustedCAs, err = pki.ReadCertificates(own[:at])
	if err != nil {
		return err
	}

	name := pki.Name{Cluster: n.Config.Cluster, Role: pki.RoleNode, ID: n.Config.Nodes[0].ID}
	sample, _, err := nodefiles.Issue(n.ca, name, nil, time.Hour)
	if err != nil {
		return fmt.Errorf("--ca: %w", err)
	}
	if err := nodefiles.VerifyChain([]*x509.Certificate{sample}, n.trustedCAs); err != nil {
		return fmt.Errorf("--ca: nodes cannot use its certificates, which must be valid for TLS servers and clients: %w", err)
	}
	return nil
}

// writeFiles writes the files. The configuration comes last, so that it exists only if all others do.
func (n *newCluster) writeFiles(c *cli.Context) error {
	if err := os.MkdirAll(n.dir, 0o700); err != nil {
		return err
	}

	if n.hasNewCA {
		if err := n.ca.WriteKey(n.CAKey); err != nil {
			return err
		}
		output.Written(c, n.CAKey, "ca-key", "", "created %s: the private key of the CA of cluster %q; do not copy it to nodes",
			n.CAKey, n.Config.Cluster)
	}
	if err := pki.WriteBundle(n.CAFile, n.trustedCAs); err != nil {
		return err
	}
	output.Written(c, n.CAFile, "ca", "", "created %s: the CA certificate, for every node", n.CAFile)

	for _, node := range n.Config.Nodes {
		file, err := n.IssueNode(n.ca, node, time.Until(n.ca.Cert.NotAfter), false)
		if err != nil {
			return err
		}
		output.Written(c, file, "node", node.ID, "created %s and its key: node %s", file, node.ID)
	}

	cert, key := config.OperatorFiles(filepath.Dir(n.CAFile), n.operator.ID)
	if err := certcmd.Issue(n.ca, n.operator, nil, cert, key, pki.DefaultOperatorLife, false); err != nil {
		return err
	}
	output.Written(c, cert, "operator", n.operator.ID, "created %s and its key: operator %s, valid for %d days",
		cert, n.operator.ID, int(pki.DefaultOperatorLife/(24*time.Hour)))

	createSecret := access.Init
	from := ""
	if n.oldSecretFile != "" {
		createSecret = func(path string) error { return access.InitFrom(path, n.oldSecretFile) }
		from = ", copied from " + n.oldSecretFile
	}
	if err := createSecret(n.secretFile()); err != nil {
		return err
	}
	output.Written(c, n.secretFile(), "secret", "", "created %s: the secret that encrypts TSIG and DNSSEC keys%s; every node needs it",
		n.secretFile(), from)

	if err := atomicfile.Create(n.ConfigPath, n.configText, 0o644); err != nil {
		return err
	}
	output.Written(c, n.ConfigPath, "configuration", "", "created %s: the configuration, for every node", n.ConfigPath)
	return nil
}

// printNextSteps prints the commands to run next, indented.
func (n *newCluster) printNextSteps(c *cli.Context) {
	var next bytes.Buffer
	if n.dir != "." {
		fmt.Fprintf(&next, "  %s\n", suggest.Command("cd %v", n.dir))
	}

	first := n.Config.Nodes[slices.IndexFunc(n.Config.Nodes, func(node config.Node) bool { return !node.Witness })]
	for _, node := range n.Config.Nodes {
		host, _, _ := net.SplitHostPort(node.RaftLoc)
		start := suggest.Command("eider node -n=%v -c=%v", node.ID, config.FileName)
		if isLoopback(host) {
			fmt.Fprintf(&next, "  %s &\n", start)
			continue
		}
		fmt.Fprintf(&next, "  %s | ssh %s sudo eider setup --files -\n",
			suggest.Command("eider cluster files %v", node.ID), suggest.Word(host))
	}

	n.printContextSteps(&next)
	fmt.Fprintf(&next, "  eider cluster wait --all --timeout 60s\n")
	if n.oldSecretFile != "" {
		output.Message(c, "\nnext:\n%s  eider zone list\n\n"+
			"if this lists your zones, a node has kept its data and you are done: a backup would overwrite newer changes.\n"+
			"only if all nodes have lost their data and the list is empty, continue with `eider restore FILE`", next.String())
		return
	}

	fmt.Fprintf(&next, "  %s\n  eider record add www.example.org A 192.0.2.10\n",
		suggest.Command("eider zone create example.org %v", nameServerFlags(n.Config.Nodes)))
	host, port := publicQueryAddress(first)
	fmt.Fprintf(&next, "  dig @%s -p %s www.example.org A\n", host, port)
	output.Message(c, "\nnext:\n%s", strings.TrimSuffix(next.String(), "\n"))

	if len(n.Config.Nodes)%2 == 0 {
		output.Line(c, "\n%s", n.Config.Warnings()[0])
	}
	if len(n.Config.Nodes) == 2 {
		output.Line(c, "if either of two voters fails, changes stop; the third voter can be a witness on a small host: --witness ID=HOST")
	}

	var keyFlag suggest.Options
	if !n.hasNewCA {
		keyFlag = suggest.Options(suggest.Command("--ca-key=%v", n.CAKey))
	}
	output.Message(c, "\nto add a node later, run `%s` here", suggest.Command("eider cluster invite ID=ADDRESS %v", keyFlag))
}

// printContextSteps prints the commands that create and select a context for the cluster. They replace
// an existing context only if it has the same addresses.
func (n *newCluster) printContextSteps(w io.Writer) {
	var addresses []string
	for _, node := range n.Config.Nodes {
		addresses = append(addresses, node.OperatorLoc)
	}

	name := n.Config.Cluster
	force := suggest.Options("")
	if f, err := contexts.Load(); err == nil {
		for i := 2; f.Contexts[name].Addresses != nil && !slices.Equal(f.Contexts[name].Addresses, addresses); i++ {
			name = fmt.Sprintf("%s-%d", n.Config.Cluster, i)
		}
		if _, exists := f.Contexts[name]; exists {
			force = "--force"
		}
	}

	var variables []string
	for _, variable := range []string{
		option.ContextVariable, option.SocketVariable, option.CAVariable, option.CertVariable,
		option.TokenFileVariable, option.TokenVariable,
	} {
		if os.Getenv(variable) != "" {
			variables = append(variables, variable)
		}
	}
	if len(variables) > 0 { // they would take precedence
		fmt.Fprintf(w, "  unset %s\n", strings.Join(variables, " "))
	}

	cert, _ := config.OperatorFiles(filepath.Dir(filepath.FromSlash(config.InitialCAFile)), n.operator.ID)
	fmt.Fprintf(w, "  %s\n",
		suggest.Command("eider context add %v %v --ca=%v --cert=%v %v", name, addresses, config.InitialCAFile, cert, force))
	fmt.Fprintf(w, "  %s\n", suggest.Command("eider context use %v", name))
}

// nameServerFlags returns --ns flags for the nodes that answer on a non-local address and port 53.
func nameServerFlags(nodes []config.Node) suggest.Options {
	var flags []string
	for i, node := range slices.DeleteFunc(slices.Clone(nodes), func(n config.Node) bool { return len(n.QueryLoc) == 0 }) {
		host, port := publicQueryAddress(node)
		if _, err := netip.ParseAddr(host); err == nil && !isLoopback(host) && port == "53" {
			flags = append(flags, suggest.Command("--ns=ns%v.example.org=%v", i+1, host))
		}
	}
	return suggest.Options(strings.Join(flags, " "))
}

// publicQueryAddress returns the address at which clients query a new node, also behind NAT.
func publicQueryAddress(n config.Node) (host, port string) {
	host, _, _ = net.SplitHostPort(n.RaftLoc)
	_, port, _ = net.SplitHostPort(n.QueryLoc[0])
	return host, port
}

func isLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || (err == nil && ip.IsLoopback())
}

func exportNodeFiles(c *cli.Context) error {
	if err := cmdline.CheckArgs(c, 1, 2, "ID and a DIR"); err != nil {
		return err
	}

	files, err := nodefiles.Read(cmp.Or(c.String(option.Config), option.DefaultConfig), c.Args().First())
	if err != nil {
		return err
	}
	for _, notice := range files.Notices {
		output.Notice(c, "%s", notice)
	}

	if dir := c.Args().Get(1); dir != "" {
		return files.Export(dir)
	}
	if output.IsTerminal(c.App.Writer) {
		return cmdline.Errorf(c, "refusing to write an archive to a terminal; name a DIR, or use a pipe: %s",
			suggest.Command("eider cluster files %v | tar -tf -", files.Node.ID))
	}
	return files.WriteArchive(output.Unescaped(c.App.Writer))
}
