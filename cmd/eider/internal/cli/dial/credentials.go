package dial

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/store/util/usertext"
)

// Credentials authenticate the client to a node on another host.
type Credentials struct {
	CA        string // path of a PEM file
	Cert, Key string // paths of PEM files
	Token     string
	ofContext bool // the configuration in the working directory does not apply

	// The token is that of option.TokenVariable, which users also set for other programs. It selects no
	// node, and is only checked if it is used.
	isTokenOfVariable bool
}

// maxTokenFile is the maximum size of a token file, in bytes.
const maxTokenFile = 1024

var ErrNoCA = errors.New("--ca is missing: it names the file of the cluster's CA, which authenticates its nodes")

// flagOrVariable returns the value of a flag. If the flag is not set and useVariable is true, it returns
// that of the variable, except with --context, since a context has its own credentials.
func flagOrVariable(c *cli.Context, flag, variable string, useVariable bool) string {
	if c.IsSet(flag) || !useVariable || c.IsSet(option.Context) {
		return c.String(flag)
	}
	return os.Getenv(variable)
}

// credentialFiles returns the files of the certificate, its key and the token, from the flags or
// else from the environment.
func credentialFiles(c *cli.Context) (cert, key, token string) {
	cert = flagOrVariable(c, "cert", option.CertVariable, c.String("token-file") == "")
	token = flagOrVariable(c, "token-file", option.TokenFileVariable, c.String("cert") == "")

	key = flagOrVariable(c, "cert-key", option.CertKeyVariable, cert != "" && mayUseKeyVariable(cert))
	return cert, key, token
}

// mayUseKeyVariable reports whether the key in the environment can belong to cert. If the
// environment also names a certificate, the key belongs to that one.
func mayUseKeyVariable(cert string) bool {
	other := os.Getenv(option.CertVariable)
	return other == "" || other == cert || sameFile(other, cert)
}

// ParseCredentials reads the credentials that the flags or the environment refer to.
func ParseCredentials(c *cli.Context) (Credentials, error) {
	cert, key, file := credentialFiles(c)
	cr := Credentials{CA: flagOrVariable(c, "ca", option.CAVariable, true), Cert: cert, Key: key}
	switch {
	case key != "" && cert == "":
		return cr, cmdline.Errorf(c, "--cert-key requires --cert")
	case cert != "" && file != "" && c.IsSet("cert"):
		return cr, cmdline.Errorf(c, "--cert and --token-file name different identities; use one of them")
	case cert != "" && file != "":
		return cr, cmdline.Errorf(c, "$%s and $%s name different identities; unset one, or use --cert or --token-file",
			option.CertVariable, option.TokenFileVariable)
	case cert != "" && key == "":
		cr.Key = strings.TrimSuffix(cert, ".pem") + ".key"
	case cert == "" && hasTokenVariable(c):
		token, err := usertext.Decode([]byte(os.Getenv(option.TokenVariable))) // the shell may have read it from a file
		if err != nil {
			return cr, fmt.Errorf("$%s: %w", option.TokenVariable, err)
		}
		cr.Token = strings.TrimSpace(string(token))
		cr.isTokenOfVariable = true
	case file != "":
		token, err := readToken(c, file)
		if err != nil {
			return cr, fmt.Errorf("--token-file: %w", err)
		}
		cr.Token = token
	}
	return cr, nil
}

// hasTokenVariable reports whether option.TokenVariable is set, and no flag or token file replaces it.
func hasTokenVariable(c *cli.Context) bool {
	_, _, file := credentialFiles(c)
	isReplaced := file != "" || c.IsSet("cert") || c.IsSet(option.Context)
	return !isReplaced && strings.TrimSpace(os.Getenv(option.TokenVariable)) != ""
}

// CheckTokenVariable returns an error if the token is an invalid one from option.TokenVariable.
func (cr Credentials) CheckTokenVariable() error {
	if !cr.isTokenOfVariable {
		return nil
	}
	_, err := tokens.Parse(cr.Token)
	return cmdline.PrefixError("$"+option.TokenVariable, err)
}

// readToken reads a token from a file, or from standard input for "-", and checks its syntax.
func readToken(c *cli.Context, file string) (string, error) {
	in := c.App.Reader
	if file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return "", err
		}
		defer f.Close()
		in = f
	}

	b, err := io.ReadAll(usertext.NewReader(io.LimitReader(in, maxTokenFile)))
	token := strings.TrimSpace(string(b))
	if err == nil {
		_, err = tokens.Parse(token)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", file, err)
	}
	return token, nil
}

// checkValidity returns an error if cr.Cert is an operator certificate that has expired or is not valid
// yet, which the TLS alert of a node does not show.
func (cr Credentials) checkValidity() error {
	certs, _ := pki.ReadCertificates(cr.Cert) // there may be none
	if len(certs) == 0 {
		return nil
	}

	cert := certs[0]
	name, _ := pki.NameOf(cert)
	switch now := time.Now(); {
	case name.Role != pki.RoleOperator: // the advice below would not apply
	case now.After(cert.NotAfter):
		return fmt.Errorf("%s expired %s; renew it where the CA key is: %s", cr.Cert, cert.NotAfter.UTC().Format(time.RFC3339),
			suggest.Command("eider certificate operator %v --force", name.ID))
	case now.Before(cert.NotBefore):
		return fmt.Errorf("%s is not valid before %s; check the clocks of the node and of the host that issued it",
			cr.Cert, cert.NotBefore.UTC().Format(time.RFC3339))
	}
	return nil
}

// isRemote reports whether to connect to nodes over the network.
func (cr Credentials) isRemote() bool {
	hasExplicitToken := cr.Token != "" && !cr.isTokenOfVariable
	return cr.CA != "" || cr.Cert != "" || hasExplicitToken
}

// clientFactory returns a function that creates a client for an address. That function reads the TLS
// files for its first network address, and is not safe for concurrent use.
func (cr Credentials) clientFactory(c *cli.Context) (func(addr string) (*client.Client, error), error) {
	if !cr.isRemote() {
		return func(addr string) (*client.Client, error) { return client.New(addr), nil }, nil
	}

	var conf *tls.Config
	return func(addr string) (*client.Client, error) {
		if network, _ := client.SplitAddr(addr); network == "unix" {
			if c.String("token-file") != "" {
				return nil, cmdline.Errorf(c, "--token-file: the admin socket %s ignores tokens and allows everything; "+
					"use the operator_loc of a node, or omit --token-file", addr)
			}
			return client.New(addr), nil // file permissions protect unix sockets
		}

		if conf == nil {
			if err := cr.CheckTokenVariable(); err != nil {
				return nil, err
			}
			ca, cluster, err := cr.trustedCA(c)
			if err != nil {
				return nil, err
			}
			if conf, err = (pki.Client{CA: ca, Cert: cr.Cert, Key: cr.Key, Cluster: cluster}).Config(); err != nil {
				return nil, err
			}
		}
		return client.NewRemote(addr, conf, cr.Token), nil
	}, nil
}

// trustedCA returns the file of the trusted CAs, and the expected cluster name if a configuration
// defines it. With --ca, the configuration in the working directory is used only if it has the same
// CA: it may belong to another cluster, or be invalid.
func (cr Credentials) trustedCA(c *cli.Context) (ca, cluster string, err error) {
	if cr.ofContext {
		return cr.CA, "", nil
	}

	path := c.String(option.Config)
	if path == "" {
		path = option.DefaultConfig
	}
	conf, err := config.Load(path)
	isImplicit := !c.IsSet(option.Config)
	isDispensable := cr.CA != "" || errors.Is(err, fs.ErrNotExist)
	switch {
	case err == nil && cr.CA == "":
		cr.CA = conf.CAFile
	case err == nil && isImplicit && !sameFile(conf.CAFile, cr.CA):
		conf = nil
	case err != nil && isImplicit && isDispensable:
		conf = nil
	case err != nil:
		return "", "", err
	}

	if cr.CA == "" {
		return "", "", ErrNoCA
	}
	if conf != nil {
		cluster = conf.Cluster
	}
	return cr.CA, cluster, nil
}

func sameFile(a, b string) bool {
	one, err := os.Stat(a)
	if err != nil {
		return false
	}
	other, err := os.Stat(b)
	return err == nil && os.SameFile(one, other)
}

// RememberRevocations makes later commands of this user reject the revoked ones among certs. It does
// nothing at an admin socket or in a dry run.
func RememberRevocations(c *cli.Context, certs []client.NodeCertificate) {
	if t, _ := c.Context.Value(targetKey{}).(*Target); t == nil || !t.credentials.isRemote() || c.Context.Value(sandboxKey{}) != nil {
		return
	}

	err := checkOwnContexts()
	if err == nil {
		err = client.SaveRevocations(certs)
	}
	if err != nil && slices.ContainsFunc(certs, func(c client.NodeCertificate) bool { return c.IsRevoked() }) {
		output.Warning(c, "commands on this host still accept the revoked certificates: %v", err)
	}
}
