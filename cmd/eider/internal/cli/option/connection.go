package option

import (
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
)

// SocketVariable is the environment variable for the admin socket. It is not a default value of
// --socket, since other flags take precedence.
const SocketVariable = "EIDER_SOCKET"

// ContextVariable is the environment variable for the context. It is not a default value of
// --context, since other flags take precedence.
const ContextVariable = "EIDER_CONTEXT"

// Environment variables for the credentials. They are not default values of the flags, since a flag
// also takes precedence over the variables of the other kind of credential.
const (
	CAVariable        = "EIDER_CA"
	CertVariable      = "EIDER_CERT"
	CertKeyVariable   = "EIDER_CERT_KEY"
	TokenFileVariable = "EIDER_TOKEN_FILE"
	TokenVariable     = "EIDER_TOKEN"
)

func selectedNodeFlag() cli.Flag {
	return StringFlag(Node, "`ID` of the node to connect to, in the cluster of the configuration or the context", "n")
}

func socketFlag() cli.Flag {
	return &cli.StringFlag{Name: "socket", Usage: "admin socket of the node, a `PATH` or host:port; default: $" + SocketVariable}
}

func contextFlag() cli.Flag {
	return StringFlag(Context, "`NAME` of the context; default: $"+ContextVariable+", or the current one")
}

// ConnectionFlags adds the flags that select a node and authenticate to it.
func ConnectionFlags(more ...cli.Flag) []cli.Flag {
	more = append(more, contextFlag(), socketFlag(), selectedNodeFlag(), ConfigFlag(), DataDirFlag())
	return append(more, RemoteFlags()...)
}

// WithoutConnectionFlags returns the other flags of a command, and whether it has the ConnectionFlags.
// If it has not, flags such as --config have a meaning of their own, and stay.
func WithoutConnectionFlags(flags []cli.Flag) (own []cli.Flag, connects bool) {
	if !cmdline.HasFlag(flags, "socket") {
		return flags, false
	}

	shared := ConnectionFlags()
	return slices.DeleteFunc(slices.Clone(flags), func(f cli.Flag) bool { return cmdline.HasFlag(shared, f.Names()[0]) }), true
}

// RemoteFlags returns the flags for the credentials to connect to a node on another host.
func RemoteFlags() []cli.Flag {
	return []cli.Flag{
		StringFlag("ca", "for remote nodes: `FILE` of the cluster's CA; default: $"+CAVariable+", or the one in the configuration"),
		StringFlag("cert", "for remote nodes: `FILE` of an operator certificate; default: $"+CertVariable),
		StringFlag("cert-key", "private key `FILE` of the certificate; default: $"+CertKeyVariable+", or the --cert file with .key"),
		StringFlag("token-file",
			"for remote nodes: `FILE` with a token, - for standard input; default: $"+TokenFileVariable+
				", or the token in $"+TokenVariable),
	}
}

// RequestFlags adds the flags of a command that connects to a node, and --timeout and --json.
func RequestFlags(more ...cli.Flag) []cli.Flag {
	return ConnectionFlags(append(more, TimeoutFlag(DefaultTimeout), JSONFlag())...)
}

// ReadFlags adds the flags of a command that reads at a consistency level; see command.Read.
func ReadFlags(more ...cli.Flag) []cli.Flag {
	return ConnectionFlags(append(more,
		StringFlag("consistency", "consistency `LEVEL`: local (current state of the node), session (at least --index), "+
			"linearizable (at least as recent as any earlier response); default: local, or session with --index"),
		&cli.Uint64Flag{Name: "index", Usage: "wait until the node has applied index `N`, as printed by a change or an earlier read"},
		&cli.DurationFlag{Name: "wait", Value: DefaultTimeout, Usage: "wait up to `DURATION` for the consistency level"},
		BoolFlag("show-index", "append the index of the read state, as a comment or a JSON object"))...)
}

// ParseConsistency returns the consistency level that ReadFlags describe.
func ParseConsistency(c *cli.Context) (l client.Level, err error) {
	wait := c.Duration("wait")
	if wait <= 0 {
		return l, cmdline.Errorf(c, "--wait: %v is not positive; for example 5s", wait)
	}
	if l, err = client.ParseLevel(c.String("consistency"), c.Uint64("index"), wait); err != nil {
		return l, cmdline.Errorf(c, "--consistency: %w", err)
	}
	return l, nil
}
