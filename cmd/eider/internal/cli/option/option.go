// Package option defines the flags and environment variables that several commands share.
//
// A constant such as Node is the name of a flag, and a function such as NodeFlag returns the flag.
// Each command needs its own value of a flag, since package cli stores state in it.
package option

import (
	"cmp"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/installed"
)

// DefaultConfig is the configuration file that is used if it exists and no other is named. It is in the
// working directory, except in a pod of the Helm chart.
var DefaultConfig = cmp.Or(installed.PodConfig(), config.FileName)

// Names of the flags of `eider node`.
const (
	Node      = "node"
	Config    = "config"
	DataDir   = "data-dir"
	RaftDir   = "raft-dir"
	Zone      = "zone"
	Include   = "include-dir"
	Silent    = "silent"
	Strict    = "strict"
	Lenient   = "lenient"
	LogLevel  = "log-level"
	LogFormat = "log-format"
	Join      = "join"
	Witness   = "witness"
)

// Names of the flags of commands that connect to a node.
const (
	Context  = "context"
	DryRun   = "dry-run"
	Reason   = "reason"
	RetryFor = "retry-for"
	Yes      = "yes"
)

func NodeFlag() cli.Flag {
	return &cli.StringFlag{Name: Node, Aliases: []string{"n"}, Usage: "node `ID`, a key under \"nodes\" in the configuration"}
}

func ConfigFlag() cli.Flag {
	return &cli.StringFlag{Name: Config, Aliases: []string{"c"}, Usage: "cluster configuration `FILE`"}
}

func DataDirFlag() cli.Flag {
	return &cli.StringFlag{
		Name:    DataDir,
		Aliases: []string{"d"},
		Usage:   "data `DIR` of the node; default: the one in the configuration",
	}
}

func StrictFlag(usage string) cli.Flag {
	return &cli.BoolFlag{DisableDefaultText: true, Name: Strict, Usage: usage}
}

func LenientFlag() cli.Flag {
	return &cli.BoolFlag{
		DisableDefaultText: true,
		Name:               Lenient,
		Usage:              "accept records that violate DNS rules (for example a CNAME next to other data), and print warnings",
	}
}

func JSONFlag() cli.Flag {
	return &cli.BoolFlag{DisableDefaultText: true, Name: "json", Usage: "print JSON"}
}

// DefaultTimeout is the default time limit for a request to the cluster.
const DefaultTimeout = 5 * time.Second

func TimeoutFlag(value time.Duration) cli.Flag {
	return &cli.DurationFlag{Name: "timeout", Value: value, Usage: "time limit `DURATION`"}
}

func RetryFlag(value time.Duration) cli.Flag {
	return &cli.DurationFlag{Name: RetryFor, Value: value, Usage: "retry for `DURATION` if there is no leader"}
}

func ZoneNameFlag(usage string) cli.Flag { return &cli.StringFlag{Name: "zone", Usage: usage} }

func BoolFlag(name, usage string, shortNames ...string) cli.Flag {
	return &cli.BoolFlag{DisableDefaultText: true, Name: name, Aliases: shortNames, Usage: usage}
}

func StringFlag(name, usage string, shortNames ...string) cli.Flag {
	return &cli.StringFlag{Name: name, Aliases: shortNames, Usage: usage}
}

// DefaultHistoryLimit is the number of changes that fit on a screen.
const DefaultHistoryLimit = 20

// NodeFlags returns the flags of `eider node`.
func NodeFlags() []cli.Flag {
	return []cli.Flag{
		NodeFlag(), ConfigFlag(), zoneFileFlag(), includeFlag(), DataDirFlag(), silentFlag(),
		StrictFlag("exit on an invalid zone file instead of skipping it"), LenientFlag(), logLevelFlag(), logFormatFlag(), joinFlag(),
		BoolFlag(Witness, "run as a witness: vote and store all data, but answer no queries; overrides the node's query_loc"),
	}
}

func zoneFileFlag() cli.Flag {
	return &cli.StringSliceFlag{
		Name:    Zone,
		Aliases: []string{"z"},
		Usage:   "zone file to import if its zone does not exist yet: `FILE`, ZONE=FILE, or a directory of zone files; repeatable",
	}
}

func includeFlag() cli.Flag {
	return &cli.StringSliceFlag{
		Name:  Include,
		Usage: "additional `DIR` from which zone files may include others ($INCLUDE); repeatable",
	}
}

func silentFlag() cli.Flag {
	return &cli.BoolFlag{
		DisableDefaultText: true, Name: Silent, Aliases: []string{"s"},
		Usage: "print only errors, ignored zone files, NOT-FOUND, and the responses to STATUS and HELP",
	}
}

func joinFlag() cli.Flag {
	return &cli.StringSliceFlag{
		Name: Join,
		Usage: "cluster port `ADDR`[,ADDR] of members of a running cluster to join, " +
			"in addition to \"join\" in the configuration; repeatable",
	}
}

func logLevelFlag() cli.Flag {
	return &cli.StringFlag{Name: LogLevel, Value: "info", Usage: "log `LEVEL`: debug, info, warn or error"}
}

func logFormatFlag() cli.Flag {
	return &cli.StringFlag{Name: LogFormat, Value: "text", Usage: "log `FORMAT`: text or json"}
}
