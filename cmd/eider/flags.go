package main

import (
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
)

// defaultConfig is the configuration file that is used if it exists and no other is named.
const defaultConfig = config.FileName

// Names of the flags of `eider node`.
const (
	flagNode      = "node"
	flagConfig    = "config"
	flagDataDir   = "data-dir"
	flagRaftDir   = "raft-dir"
	flagZone      = "zone"
	flagInclude   = "include-dir"
	flagSilent    = "silent"
	flagStrict    = "strict"
	flagLenient   = "lenient"
	flagLogLevel  = "log-level"
	flagLogFormat = "log-format"
	flagJoin      = "join"
	flagWitness   = "witness"
)

// nodeFlags returns the flags of `eider node`.
func nodeFlags() []cli.Flag {
	return []cli.Flag{
		nodeFlag(), configFlag(), zoneFileFlag(), includeFlag(), dataDirFlag(), silentFlag(),
		strictFlag("exit on an invalid zone file instead of skipping it"), lenientFlag(), logLevelFlag(), logFormatFlag(), joinFlag(),
		boolFlag(flagWitness, "run as a witness: vote and store all data, but answer no queries; overrides the node's query_loc"),
	}
}

// Flags that several commands share. Each command needs its own value, since cli stores state in
// it.

func nodeFlag() cli.Flag {
	return &cli.StringFlag{Name: flagNode, Aliases: []string{"n"}, Usage: "node `ID`, a key under \"nodes\" in the configuration"}
}

func selectedNodeFlag() cli.Flag {
	return stringFlag(flagNode, "`ID` of the node to connect to, in the cluster of the configuration or the context", "n")
}

func configFlag() cli.Flag {
	return &cli.StringFlag{Name: flagConfig, Aliases: []string{"c"}, Usage: "cluster configuration `FILE`"}
}

func dataDirFlag() cli.Flag {
	return &cli.StringFlag{
		Name:    flagDataDir,
		Aliases: []string{"d"},
		Usage:   "data `DIR` of the node; default: the one in the configuration",
	}
}

func zoneFileFlag() cli.Flag {
	return &cli.StringSliceFlag{
		Name:    flagZone,
		Aliases: []string{"z"},
		Usage:   "zone file to import if its zone does not exist yet: `FILE`, ZONE=FILE, or a directory of zone files; repeatable",
	}
}

func includeFlag() cli.Flag {
	return &cli.StringSliceFlag{
		Name:  flagInclude,
		Usage: "additional `DIR` from which zone files may include others ($INCLUDE); repeatable",
	}
}

func silentFlag() cli.Flag {
	return &cli.BoolFlag{DisableDefaultText: true, Name: flagSilent, Aliases: []string{"s"}, Usage: "print only errors"}
}

func strictFlag(usage string) cli.Flag {
	return &cli.BoolFlag{DisableDefaultText: true, Name: flagStrict, Usage: usage}
}

func lenientFlag() cli.Flag {
	return &cli.BoolFlag{
		DisableDefaultText: true,
		Name:               flagLenient,
		Usage:              "accept records that violate DNS rules (for example a CNAME next to other data), and print warnings",
	}
}

func joinFlag() cli.Flag {
	return &cli.StringSliceFlag{
		Name: flagJoin,
		Usage: "cluster port `ADDR`[,ADDR] of members of a running cluster to join, " +
			"in addition to \"join\" in the configuration; repeatable",
	}
}

func logLevelFlag() cli.Flag {
	return &cli.StringFlag{Name: flagLogLevel, Value: "info", Usage: "log `LEVEL`: debug, info, warn or error"}
}

func logFormatFlag() cli.Flag {
	return &cli.StringFlag{Name: flagLogFormat, Value: "text", Usage: "log `FORMAT`: text or json"}
}

func socketFlag() cli.Flag {
	return &cli.StringFlag{Name: "socket", Usage: "admin socket of the node, a `PATH` or host:port; default: $" + socketVariable}
}

func contextFlag() cli.Flag {
	return stringFlag(flagContext, "`NAME` of the context; default: $"+contextVariable+", or the current one")
}

func jsonFlag() cli.Flag {
	return &cli.BoolFlag{DisableDefaultText: true, Name: "json", Usage: "print JSON"}
}

// defaultTimeout is the default time limit for a request to the cluster.
const defaultTimeout = 5 * time.Second

func timeoutFlag(value time.Duration) cli.Flag {
	return &cli.DurationFlag{Name: "timeout", Value: value, Usage: "time limit `DURATION`"}
}

const flagRetryFor = "retry-for"

func retryFlag(value time.Duration) cli.Flag {
	return &cli.DurationFlag{
		Name:    flagRetryFor,
		Aliases: []string{"patience"},
		Value:   value,
		Usage:   "retry for `DURATION` if there is no leader",
	}
}

func zoneNameFlag(usage string) cli.Flag { return &cli.StringFlag{Name: "zone", Usage: usage} }

// connectionFlags adds the flags that select a node and authenticate to it.
func connectionFlags(more ...cli.Flag) []cli.Flag {
	more = append(more, contextFlag(), socketFlag(), selectedNodeFlag(), configFlag(), dataDirFlag())
	return append(more, remoteFlags()...)
}

// remoteFlags returns the flags for the credentials to connect to a node on another host.
func remoteFlags() []cli.Flag {
	return []cli.Flag{
		stringFlag("ca", "for remote nodes: `FILE` of the cluster's CA; default: $"+caVariable+", or the one in the configuration"),
		stringFlag("cert", "for remote nodes: `FILE` of an operator certificate; default: $"+certVariable),
		stringFlag("cert-key", "private key `FILE` of the certificate; default: $"+certKeyVariable+", or the --cert file with .key"),
		stringFlag("token-file",
			"for remote nodes: `FILE` with a token, - for standard input; default: $"+tokenFileVariable+
				", or the token in $"+tokenVariable),
	}
}

// newLogger returns the logger that --log-level, --log-format and --silent describe.
func newLogger(c *cli.Context, w io.Writer) (*slog.Logger, error) {
	var level slog.Level
	if text := c.String("log-level"); level.UnmarshalText([]byte(text)) != nil {
		return nil, fmt.Errorf("--log-level: unknown level %q; valid levels: debug, info, warn, error", text)
	}
	if c.Bool("silent") && level < slog.LevelError {
		level = slog.LevelError
	}
	options := &slog.HandlerOptions{Level: level}
	switch format := c.String("log-format"); format {
	case "text":
		return slog.New(slog.NewTextHandler(w, options)), nil
	case "json":
		return slog.New(slog.NewJSONHandler(unescaped(w), options)), nil
	default:
		return nil, fmt.Errorf("--log-format: unknown format %q; valid formats: text, json", format)
	}
}

// checkArgs returns an error unless a command has between low and high arguments; high < 0 means no
// limit. what describes the arguments in the error.
func checkArgs(c *cli.Context, low, high int, what string) error {
	switch n := c.NArg(); {
	case n < low:
		return usageErrorf(c, "%s is missing", what)
	case high >= 0 && n > high:
		return usageErrorf(c, "unexpected argument %q; the command takes %s", c.Args().Get(high), what)
	}
	return nil
}

// readFlags adds the flags of a command that reads at a consistency level; see readCommand.
func readFlags(more ...cli.Flag) []cli.Flag {
	return connectionFlags(append(more,
		stringFlag("consistency", "consistency `LEVEL`: local (current state of the node), session (at least --index), "+
			"linearizable (at least as recent as any earlier response); default: local, or session with --index"),
		&cli.Uint64Flag{Name: "index", Usage: "wait until the node has applied index `N`, as printed by a change or an earlier read"},
		&cli.DurationFlag{Name: "wait", Value: defaultTimeout, Usage: "wait up to `DURATION` for the consistency level"},
		boolFlag("show-index", "append the index of the read state, as a comment or a JSON object"))...)
}

func parseConsistency(c *cli.Context) (l client.Level, err error) {
	wait := c.Duration("wait")
	if wait <= 0 {
		return l, usageErrorf(c, "--wait: %v is not positive; for example 5s", wait)
	}
	if l, err = client.ParseLevel(c.String("consistency"), c.Uint64("index"), wait); err != nil {
		return l, usageErrorf(c, "--consistency: %w", err)
	}
	return l, nil
}

func boolFlag(name, usage string, formerNames ...string) cli.Flag {
	return &cli.BoolFlag{DisableDefaultText: true, Name: name, Aliases: formerNames, Usage: usage}
}

func stringFlag(name, usage string, formerNames ...string) cli.Flag {
	return &cli.StringFlag{Name: name, Aliases: formerNames, Usage: usage}
}
