package option

import "github.com/urfave/cli/v2"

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
	return &cli.BoolFlag{DisableDefaultText: true, Name: Silent, Aliases: []string{"s"}, Usage: "print only errors"}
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
