package main

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/pki"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/zonefile/text"
)

// credentials authenticate the client to a node on another host.
type credentials struct {
	ca        string
	cert, key string
	token     string
	ofContext bool // the configuration in the working directory does not apply

	// The token is that of tokenVariable, which users also set for other programs. It selects no
	// node, and is only checked if it is used.
	isTokenOfVariable bool
}

// maxTokenFile is the maximum size of a token file, in bytes.
const maxTokenFile = 1024

// Environment variables for the credentials. They are not default values of the flags, since a flag
// also takes precedence over the variables of the other kind of credential.
const (
	caVariable        = "EIDER_CA"
	certVariable      = "EIDER_CERT"
	certKeyVariable   = "EIDER_CERT_KEY"
	tokenFileVariable = "EIDER_TOKEN_FILE"
	tokenVariable     = "EIDER_TOKEN"
)

var errNoCA = errors.New("--ca is missing: it names the file of the cluster's CA, which authenticates its nodes")

// flagOrVariable returns the value of a flag. If it is not set, it returns that of a variable, unless
// --context is set, which contains credentials itself.
func flagOrVariable(c *cli.Context, flag, variable string, useVariable bool) string {
	if c.IsSet(flag) || !useVariable || c.IsSet(flagContext) {
		return c.String(flag)
	}
	return os.Getenv(variable)
}

// credentialFiles returns the files of the certificate, its key and the token, from the flags or
// else from the environment.
func credentialFiles(c *cli.Context) (cert, key, token string) {
	cert = flagOrVariable(c, "cert", certVariable, c.String("token-file") == "")
	token = flagOrVariable(c, "token-file", tokenFileVariable, c.String("cert") == "")
	otherCert := os.Getenv(certVariable) // the key in the environment belongs to it
	key = flagOrVariable(c, "cert-key", certKeyVariable, cert != "" && (otherCert == "" || otherCert == cert || sameFile(otherCert, cert)))
	return cert, key, token
}

// parseCredentials reads the credentials that the flags or the environment refer to.
func parseCredentials(c *cli.Context) (credentials, error) {
	cert, key, file := credentialFiles(c)
	p := credentials{ca: flagOrVariable(c, "ca", caVariable, true), cert: cert, key: key}
	switch {
	case key != "" && cert == "":
		return p, usageErrorf(c, "--cert-key requires --cert")
	case cert != "" && file != "" && c.IsSet("cert"):
		return p, usageErrorf(c, "--cert and --token-file name different identities; use one of them")
	case cert != "" && file != "":
		return p, usageErrorf(c, "$%s and $%s name different identities; unset one, or use --cert or --token-file",
			certVariable, tokenFileVariable)
	case cert != "" && key == "":
		p.key = strings.TrimSuffix(cert, ".pem") + ".key"
	case cert == "" && hasTokenVariable(c):
		token := text.TrimBOM([]byte(os.Getenv(tokenVariable))) // the shell may have read it from a file
		p.token, p.isTokenOfVariable = strings.TrimSpace(string(token)), true
	case file != "":
		token, err := readToken(c, file)
		if err != nil {
			return p, fmt.Errorf("--token-file: %w", err)
		}
		p.token = token
	}
	return p, nil
}

// hasTokenVariable reports whether tokenVariable is set, and no flag or token file replaces it.
func hasTokenVariable(c *cli.Context) bool {
	_, _, file := credentialFiles(c)
	isReplaced := file != "" || c.IsSet("cert") || c.IsSet(flagContext)
	return !isReplaced && strings.TrimSpace(os.Getenv(tokenVariable)) != ""
}

// checkTokenVariable returns an error if the token is an invalid one from tokenVariable.
func (p credentials) checkTokenVariable() error {
	if !p.isTokenOfVariable {
		return nil
	}
	_, err := tokens.Parse(p.token)
	return prefixError("$"+tokenVariable, err)
}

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
	b, err := io.ReadAll(text.NewReader(io.LimitReader(in, maxTokenFile)))
	token := strings.TrimSpace(string(b))
	if err == nil {
		_, err = tokens.Parse(token)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", file, err)
	}
	return token, nil
}

// isRemote reports whether to connect to nodes over the network.
func (p credentials) isRemote() bool {
	return p.ca != "" || p.cert != "" || p.token != "" && !p.isTokenOfVariable
}

// clientFactory returns a function that creates a client for an address.
func (p credentials) clientFactory(c *cli.Context) (func(addr string) (*client.Client, error), error) {
	if !p.isRemote() {
		return func(addr string) (*client.Client, error) { return client.New(addr), nil }, nil
	}
	var conf *tls.Config
	return func(addr string) (*client.Client, error) {
		if network, _ := client.SplitAddr(addr); network == "unix" {
			if c.String("token-file") != "" {
				return nil, usageErrorf(c, "--token-file: the admin socket %s ignores tokens and allows everything; "+
					"use the operator_loc of a node, or omit --token-file", addr)
			}
			return client.New(addr), nil // file permissions protect unix sockets
		}
		if conf == nil {
			if err := p.checkTokenVariable(); err != nil {
				return nil, err
			}
			ca, cluster, err := p.trustedCA(c)
			if err != nil {
				return nil, err
			}
			if conf, err = (pki.Client{CA: ca, Cert: p.cert, Key: p.key, Cluster: cluster}).Config(); err != nil {
				return nil, err
			}
		}
		return client.NewRemote(addr, conf, p.token), nil
	}, nil
}

// trustedCA returns the file of the trusted CAs, and the expected cluster name if a configuration
// defines it. With --ca, the configuration in the working directory is used only if it has the same
// CA: it may belong to another cluster, or be invalid.
func (p credentials) trustedCA(c *cli.Context) (ca, cluster string, err error) {
	if p.ofContext {
		return p.ca, "", nil
	}
	path := c.String(flagConfig)
	if path == "" {
		path = defaultConfig
	}
	conf, err := config.Load(path)
	switch {
	case err == nil && p.ca == "":
		p.ca = conf.CAFile
	case err == nil && !c.IsSet(flagConfig) && !sameFile(conf.CAFile, p.ca):
		conf = nil
	case err != nil && !c.IsSet(flagConfig) && (p.ca != "" || errors.Is(err, fs.ErrNotExist)):
		conf = nil
	case err != nil:
		return "", "", err
	}
	if p.ca == "" {
		return "", "", errNoCA
	}
	if conf != nil {
		cluster = conf.Cluster
	}
	return p.ca, cluster, nil
}

func sameFile(a, b string) bool {
	one, err := os.Stat(a)
	if err != nil {
		return false
	}
	other, err := os.Stat(b)
	return err == nil && os.SameFile(one, other)
}
