// Package certcmd implements `eider certificate` and `eider https`, and issues the certificates
// of `eider cluster init`.
package certcmd

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
)

func Certificate() *cli.Command {
	return command.Group("certificate", "manage the certificates of nodes and operators",
		initCommand(),
		nodeCommand(),
		operatorCommand(),
		listCommand(),
		revokeCommand(),
		revokedCommand(),
		rotateCACommand(),
		retireCACommand(),
		showCommand(),
	)
}

func initCommand() *cli.Command {
	return command.Local(command.ChangesHost, "init", "create a CA and a certificate for each node", "",
		command.Help("It writes ca.pem, ca.key, node-ID.pem and node-ID.key to the directory of tls.ca_file (default: tls/ca.pem).\n"+
			"Copy ca.pem and its own two files to each node. "+
			"Keep ca.key away from the nodes: it can issue certificates for nodes and operators.\n"+
			"To use your own CA, put its certificate into tls.ca_file and issue certificates with the URI\n"+
			"eider://CLUSTER/node/ID for nodes and eider://CLUSTER/operator/NAME for operators.",
			"eider certificate init -c cluster-config.json",
			"eider certificate init --days 3650"),
		[]cli.Flag{option.ConfigFlag(), daysFlag(pki.CALife), caKeyFlag(), option.JSONFlag()},
		withCertificates(0, 0, "no argument", initCA))
}

func nodeCommand() *cli.Command {
	return command.Local(command.ChangesHost, "node", "issue certificates for nodes", "ID...",
		command.Help("It writes the cert_file and key_file of the node. "+
			"A running node loads a new certificate automatically within seconds.\n"+
			"By default, a certificate expires with its CA. The previous one stays valid until you revoke it.",
			"eider certificate node 3",
			"eider certificate node 0 1 2 --force",
			"eider certificate node --all --force --days 90"),
		[]cli.Flag{
			option.ConfigFlag(), option.BoolFlag("all", "issue certificates for all nodes of this directory"),
			&cli.IntFlag{Name: "days", Value: maxDays, DefaultText: "as long as the CA", Usage: "validity in `DAYS`"},
			forceFlag(), caKeyFlag(), option.JSONFlag(),
		},
		withCertificates(0, -1, "", issueNodeCertificates))
}

func operatorCommand() *cli.Command {
	return command.Local(command.ChangesHost, "operator", "issue a certificate for remote administration", "NAME",
		command.Help("It writes operator-NAME.pem and operator-NAME.key to the directory of tls.ca_file. "+
			"The certificate is valid for 90 days. NAME appears in the audit log.\n"+
			"The admin port accepts it, and so does the HTTP port if http_auth is set. The cluster port does not.",
			"eider certificate operator alice",
			"eider record add www.example.org A 192.0.2.1 --socket ns1.example.org:8053 --ca tls/ca.pem --cert tls/operator-alice.pem"),
		[]cli.Flag{option.ConfigFlag(), daysFlag(pki.DefaultOperatorLife), forceFlag(), caKeyFlag(), option.JSONFlag()},
		withCertificates(1, 1, "the NAME of an operator", issueOperatorCertificate))
}

func rotateCACommand() *cli.Command {
	return command.Local(command.ChangesHost, "rotate-ca", "create a new CA next to the current one", "",
		command.Help("On a voter of `eider setup`, use `eider cluster rekey`. Otherwise replace a CA in three steps.\n"+
			"First run rotate-ca and copy tls.ca_file, which now contains both CAs, to every node.\n"+
			"Then issue new certificates for all nodes and operators. "+
			"Finally run retire-ca and copy tls.ca_file to every node again.\nUntil then the old key remains as ca.key.old. "+
			"On a host of `eider setup`, the command prints the steps.",
			"eider certificate rotate-ca",
			"eider certificate node --all --force",
			"eider certificate operator alice --force",
			"eider certificate retire-ca"),
		[]cli.Flag{
			option.ConfigFlag(), daysFlag(pki.CALife), caKeyFlag(),
			option.BoolFlag("lost-key", "continue without the key of the current CA"), option.JSONFlag(),
		},
		withCertificates(0, 0, "no argument", rotateCA))
}

func retireCACommand() *cli.Command {
	return command.Local(command.ChangesHost, "retire-ca", "trust only the newest CA", "",
		command.Help("This is the last step of a CA rotation: only the CA with the current key remains in tls.ca_file. "+
			"Nodes that receive the file close all connections\n"+
			"that use certificates of removed CAs. "+
			"The command refuses if local certificates of nodes or operators still depend on an old CA, unless --force is set.\n"+
			"In a cluster of `eider setup`, run it on every host. There it needs no key, and checks the certificates of all members.",
			"eider certificate retire-ca"),
		[]cli.Flag{
			option.ConfigFlag(), option.BoolFlag("force", "continue even if nodes or operators still use the old CA"), caKeyFlag(),
			option.JSONFlag(),
		},
		withCertificates(0, 0, "no argument", retireCA))
}

func showCommand() *cli.Command {
	return command.Local(command.Reads, "show", "show the owner and expiration of certificates", "[FILE...]",
		command.Help("Without FILE it shows the CA, and the certificates of nodes and operators that this directory has.",
			"eider certificate show",
			"eider certificate show tls/node-0.pem --json"),
		[]cli.Flag{option.ConfigFlag(), option.JSONFlag()},
		showCertificates)
}

// defaultCAFile is the path of the CA certificate unless the configuration sets another one.
const defaultCAFile = config.InitialCAFile

// Store contains the cluster configuration and the paths of its CA.
type Store struct {
	Config     *config.Config
	ConfigPath string
	CAFile     string // tls.ca_file in the configuration
	CAKey      string // path of the private key of the CA

	isSetupHost bool // the files are those of `eider setup`
	hasInvited  bool // Config has more nodes than its file
}

// OpenStore reads the configuration that a command selects. Without --config, a missing file means the
// default configuration.
func OpenStore(c *cli.Context) (*Store, error) {
	out := &Store{ConfigPath: configPath(c), CAKey: c.String("ca-key")}
	conf, err := config.Load(out.ConfigPath)
	switch {
	case errors.Is(err, fs.ErrNotExist) && !c.IsSet(option.Config):
		conf = config.Default()
	case err != nil:
		return nil, err
	}

	out.Config = conf
	out.CAFile = conf.CAFile
	if out.CAFile == "" {
		out.CAFile = defaultCAFile
	}
	out.locateHostFiles()
	if out.CAKey == "" {
		out.CAKey = filepath.Join(filepath.Dir(out.CAFile), config.CAKeyName)
	}

	if out.isSetupHost {
		return out, nil
	}
	return out, out.addInvited()
}

// readCAs returns the trusted CAs. A rotation puts the new one first.
func (s *Store) readCAs() ([]*x509.Certificate, error) {
	cas, err := pki.ReadCertificates(s.CAFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w; run the command where the CA is, such as a voter with sudo, or create one: eider certificate init", err)
	}
	return cas, err
}

func (s *Store) loadCA() (*pki.CA, error) {
	if _, err := s.readCAs(); err != nil {
		return nil, err
	}

	ca, err := pki.LoadCA(s.CAFile, s.CAKey)
	switch {
	case errors.Is(err, fs.ErrPermission):
		return nil, fmt.Errorf("%w; run the command as the owner of the CA key, or with sudo", err)
	case err != nil:
		return nil, fmt.Errorf("%w; run the command where the CA key is, such as a voter with sudo, or name it with --ca-key; "+
			"if the key is lost, replace the CA: eider certificate rotate-ca --lost-key", err)
	}
	return ca, nil
}

// nodeCertFile returns the path of a node's certificate.
func (s *Store) nodeCertFile(n config.Node) string {
	if n.CertFile != "" {
		return n.CertFile
	}
	file, _ := config.NodeFiles(filepath.Dir(s.CAFile), n.ID)
	return file
}

// IssueNode writes the certificate of a node and returns its path. The certificate contains the
// hosts of all ports of the node.
func (s *Store) IssueNode(ca *pki.CA, n config.Node, life time.Duration, force bool) (string, error) {
	certFile := n.CertFile
	keyFile := n.KeyFile
	if certFile == "" {
		certFile, keyFile = config.NodeFiles(filepath.Dir(s.CAFile), n.ID)
	}

	name := pki.Name{Cluster: s.Config.Cluster, Role: pki.RoleNode, ID: n.ID}
	if err := Issue(ca, name, nodefiles.CertificateHosts(n), certFile, keyFile, life, force); err != nil {
		return certFile, err
	}

	if n.ID != nodefiles.NodeID(s.Config, cmdline.FileExists) { // the service needs no other key
		return certFile, nil
	}
	return certFile, nodefiles.Protect(keyFile, certFile)
}

// Issue writes a new certificate and its key. Only with force does it replace existing files.
func Issue(ca *pki.CA, name pki.Name, hosts []string, certFile, keyFile string, life time.Duration, force bool) error {
	cert, key, err := nodefiles.Issue(ca, name, hosts, life)
	if err != nil {
		return err
	}
	return pki.WritePair(certFile, keyFile, []*x509.Certificate{cert}, key, force)
}

func daysFlag(life time.Duration) cli.Flag {
	return &cli.IntFlag{Name: "days", Value: int(life / (24 * time.Hour)), Usage: "validity in `DAYS`"}
}

func forceFlag() cli.Flag {
	return option.BoolFlag("force", "replace an existing certificate")
}

func caKeyFlag() cli.Flag {
	return option.StringFlag("ca-key", "private key `FILE` of the CA; default: ca.key next to tls.ca_file, or that of eider setup")
}

// maxDays limits the validity, mainly to catch typing errors.
const maxDays = 36500

// withCertificates returns the action of a command that changes certificates. It checks the
// arguments (see cmdline.CheckArgs), parses --days, if the command has that flag, and opens the store.
func withCertificates(
	low, high int, what string, run func(c *cli.Context, s *Store, validity time.Duration) error,
) cli.ActionFunc {
	return func(c *cli.Context) error {
		if err := cmdline.CheckArgs(c, low, high, what); err != nil {
			return err
		}

		validity := time.Duration(c.Int("days")) * 24 * time.Hour
		if cmdline.HasFlag(c.Command.Flags, "days") && (validity <= 0 || c.Int("days") > maxDays) {
			return cmdline.Errorf(c, "--days: %d is not between 1 and %d", c.Int("days"), maxDays)
		}

		s, err := OpenStore(c)
		if err != nil {
			return err
		}
		if err := errors.Join(s.checkUnambiguous(), s.CheckWritable()); err != nil {
			return err
		}
		return run(c, s, validity)
	}
}
