// Package clustercmd implements `eider cluster` and `eider status`.
package clustercmd

import (
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
)

func Cluster() *cli.Command {
	return command.Group("cluster", "inspect the cluster and manage its members",
		initCommand(),
		filesCommand(),
		statusCommand(),
		clusterHealthCommand(),
		membersCommand(),
		waitCommand(),
		inviteCommand(),
		rekeyCommand(),
		admitCommand(),
		leaveCommand(),
		removeCommand(),
		replaceCommand(),
		promoteCommand(),
		demoteCommand(),
		transferLeaderCommand(),
		cleanupCommand(),
		upgradeCommand(),
		recoverCommand(),
		rotateCookiesCommand(),
		prepareChartCommand(),
	)
}

func initCommand() *cli.Command {
	return command.Local(command.ChangesHost, "init", "create the configuration and certificates of a new cluster", "[DIR]",
		command.Help("It writes to DIR, by default the working directory: "+
			"cluster-config.json and secret.key, which are the same for all nodes, a CA, and certificates\n"+
			"for each node and one operator. It overwrites and starts nothing, and prints the next commands.\n"+
			"Default ports are 4321 (cluster), 53 (DNS) and 8053 (operators); metrics and health checks use port 8080 on loopback. "+
			"If HOST is a name, the node answers DNS on all addresses of the host.\n"+
			"A cluster can start with one node; others can join later (eider cluster invite).",
			"eider cluster init --node ns1=192.0.2.1 --node ns2=198.51.100.2 --node ns3=203.0.113.3",
			"eider cluster init --node ns1=192.0.2.1 --node ns2=192.0.2.2 --witness nas=192.0.2.3",
			"eider cluster init prod --cluster prod --node ns1=[2001:db8::1]:4321:53",
			"eider cluster init --node ns1=192.0.2.1 --ca company-ca.pem:company-ca.key",
			"eider cluster init --node ns1=192.0.2.1 --secret /backup/secret.key"),
		[]cli.Flag{
			&cli.StringSliceFlag{Name: option.Node, Usage: "node to create, `ID=HOST[:RAFTPORT[:DNSPORT[:OPERATORPORT]]]`; repeatable"},
			&cli.StringSliceFlag{
				Name:  option.Witness,
				Usage: "witness to create, a voter that answers no queries, `ID=HOST[:RAFTPORT[:OPERATORPORT]]`; repeatable",
			},
			&cli.StringFlag{
				Name:  "cluster",
				Value: config.DefaultCluster,
				Usage: "cluster `NAME`, used in certificates and between nodes",
			},
			&cli.StringSliceFlag{Name: "listen", Usage: "private address of a node behind NAT, `ID=ADDRESS`; repeatable"},
			option.StringFlag("ca", "existing CA to use, `CERT:KEY`, two PEM files; default: a new CA"),
			option.StringFlag("secret",
				"secret_file `FILE` of a lost cluster, needed to decrypt the keys in its backups; default: a new secret"),
			&cli.StringFlag{Name: "operator", Value: initialOperator, Usage: "operator `NAME` for the audit log"},
			option.JSONFlag(),
		},
		initCluster)
}

func filesCommand() *cli.Command {
	return command.Local(command.ChangesHost, "files", "export the files that a node needs", "ID [DIR]",
		command.Help("It copies the configuration, the secret, the CA certificate, "+
			"and the node's certificate and key to DIR, or writes a tar archive to standard output.\n"+
			"The private keys of the CA, of other nodes and of operators are not included.\n"+
			"Existing files in DIR are replaced, so it can also deliver new certificates.",
			"eider cluster files ns4 | ssh 192.0.2.4 sudo eider setup --files -",
			"eider cluster files -c prod/cluster-config.json ns1 /srv/ns1"),
		[]cli.Flag{option.ConfigFlag()},
		exportNodeFiles)
}

func statusCommand() *cli.Command {
	return command.Local(command.Reads, "status", "show the state of every node", "",
		command.Help("The connected node queries the others; unreachable nodes are marked. CHECKPOINT is the index stored durably,\n"+
			"STALE the time since the node last had all changes. "+
			"The problems below the table are those of `eider cluster health`.\n"+
			"Status 1: a node has diverged, so its content differs from that of the others at the same index.",
			"eider cluster status",
			"eider cluster status --watch",
			"eider cluster status --json | jq .nodes"),
		option.ConnectionFlags(&cli.BoolFlag{
			DisableDefaultText: true,
			Name:               "watch",
			Aliases:            []string{"w"},
			Usage:              "refresh the output until Ctrl-C",
		},
			option.BoolFlag("leader", "print only the ID of the leader; status 1 if there is none"),
			&cli.DurationFlag{Name: "interval", Value: time.Second, Usage: "refresh `INTERVAL` for --watch"}, option.JSONFlag()),
		watchClusterStatus)
}

func membersCommand() *cli.Command {
	return command.Client(command.Reads, "members", "list members, admitted nodes and join requests", "",
		command.Help("JOINED is no for admitted nodes that have not joined yet. VOTE shows whether the node votes now.\n"+
			"INTENDED is voter or non-voter if invite, admit, replace, promote or demote assigned that role; "+
			"otherwise the node's configuration decides.",
			"eider cluster members",
			"eider cluster members --json | jq .nodes"),
		option.ConnectionFlags(option.JSONFlag()),
		cmdline.NoArgs, printMembers)
}

func waitCommand() *cli.Command {
	return command.Local(command.Other, "wait", "wait until the cluster reaches a state", "",
		command.Help("Without a condition it waits until a node responds and knows a leader.\n"+
			"It also waits for the node's socket, so you can run it right after starting the node.",
			"eider cluster wait --leader --timeout 30s",
			"eider cluster wait --all --zone example.com",
			"eider cluster wait -c cluster-config.json -n 2 --index 1042",
			"eider cluster wait --can-stop && systemctl restart eider"),
		option.ConnectionFlags(option.BoolFlag("leader", "the node knows a leader and has applied all committed changes"),
			option.BoolFlag("all", "all nodes that have joined are reachable, follow the same leader, and vote as configured"),
			&cli.Uint64Flag{Name: "index", Usage: "the node (with --all every node) has applied index `N`"},
			option.ZoneNameFlag("the node (with --all every node) has `ZONE`"),
			option.BoolFlag("can-stop", "stopping the node does not cost the cluster its quorum or its secret"),
			&cli.BoolFlag{Name: "upgraded", Hidden: true, Usage: "all reachable nodes have the features of this release"},
			&cli.DurationFlag{Name: "delay", DefaultText: "none", Usage: "wait another `DURATION` after the state is reached"},
			option.TimeoutFlag(30*time.Second), option.JSONFlag()),
		waitForCluster)
}

func admitCommand() *cli.Command {
	return command.Client(command.Changes, "admit", "admit a new node that already has its files", "ID",
		command.Help("Run it on any member, before or after you start the new node with --join. The new node joins as a non-voter,\n"+
			"receives all data, and becomes a voter after it has kept up for a while.\n"+
			"A node that lost its disk does not need this command: restart it with an empty data directory "+
			"(keep its subdirectory backups).",
			"eider cluster admit 3",
			"eider cluster admit 3 --wait                             (wait until it is a voter)",
			"eider cluster admit read-7 --non-voter                   (answers queries but never votes)"),
		option.ConnectionFlags(option.BoolFlag("non-voter", "admit the node as a permanent non-voter"),
			option.BoolFlag("wait", "wait until the node has joined and, unless it is a non-voter, votes"),
			option.TimeoutFlag(catchUpTimeout), option.JSONFlag()),
		nodeIDArg, joinNode)
}

func leaveCommand() *cli.Command {
	return command.Client(command.Changes, "leave", "remove a running node from the cluster and stop it", "[ID]",
		command.Help("Only the connected node can leave: give its ID, or select it with -n, -d or --socket. "+
			"It transfers leadership, gives up its vote,\n"+
			"and exits with status 0. Its data directory can never join again. Remove the node from your NS records first.",
			"eider cluster leave ns3                                  (on the host of ns3)",
			"eider cluster leave -c node3.json -n 3"),
		option.ConnectionFlags(option.TimeoutFlag(30*time.Second), option.JSONFlag()),
		parseLeavingNode, leaveCluster)
}

func removeCommand() *cli.Command {
	return command.Client(command.Changes, "remove", "remove a failed node permanently", "ID",
		command.Help("The data directory of the node can never join again; "+
			"if the node still runs, it exits as soon as it notices. The command is refused if the\n"+
			"remaining nodes would not have a reachable majority. It also revokes an admission (cluster admit).\n"+
			"Healthy nodes should leave with `eider cluster leave`, which transfers leadership first; --force removes them anyway.",
			"eider cluster remove 2 --dry-run",
			"eider cluster remove 2"),
		option.RequestFlags(option.BoolFlag(option.DryRun, "check the removal and show its consequences without changing anything"),
			option.BoolFlag("force", "remove the node even if it is healthy")),
		nodeIDArg, removeNode)
}

func replaceCommand() *cli.Command {
	return command.Client(command.Changes, "replace", "replace a failed node with a new one", "OLD NEW",
		command.Help("Start NEW with --join, before or after this command. "+
			"NEW receives all data and becomes a voter if OLD was one. Only then is OLD\n"+
			"removed, so the cluster keeps its majority. The command waits for this. If you interrupt it,\n"+
			"the cluster continues the replacement.",
			"eider cluster replace 2 3"),
		option.ConnectionFlags(option.TimeoutFlag(catchUpTimeout), option.JSONFlag()),
		parseNodeReplacement, replaceNode)
}

func promoteCommand() *cli.Command {
	return command.Client(command.Changes, "promote", "make a node a voter", "ID",
		command.Help("The node becomes a voter as soon as it has caught up; the command waits for that.",
			"eider cluster promote 3"),
		option.ConnectionFlags(option.TimeoutFlag(time.Minute), option.JSONFlag()),
		nodeIDArg, promoteNode)
}

func demoteCommand() *cli.Command {
	return command.Client(command.Changes, "demote", "make a node a non-voter; it still answers queries", "ID",
		command.Help("Refused if the remaining voters would not have a reachable majority. A leader transfers leadership first.",
			"eider cluster demote 3"),
		option.RequestFlags(),
		nodeIDArg, demoteNode)
}

func transferLeaderCommand() *cli.Command {
	return command.Client(command.Changes, "transfer-leader", "transfer leadership to another node", "[ID]",
		command.Help("It waits until the new leader is elected. Without an ID, the cluster chooses a node with all changes,\n"+
			"and a witness only if no full node is available.",
			"eider cluster transfer-leader 1"),
		option.RequestFlags(),
		cmdline.OptionalArg("at most one node ID"), transferLeadership)
}

func cleanupCommand() *cli.Command {
	return command.Client(command.Changes, "cleanup", "remove failed nodes automatically (default: off)", "DURATION|off",
		command.Help(fmt.Sprintf("Nodes that are unreachable for DURATION (%v to %v) are removed, "+
			"one at a time, as with `eider cluster remove`.\n"+
			"At least %d voters always remain, and nodes are only removed while a majority is reachable.",
			consensus.MinCleanup, consensus.MaxCleanup, consensus.CleanupVoters),
			"eider cluster cleanup 24h",
			"eider cluster cleanup off"),
		option.RequestFlags(),
		parseCleanupDelay, setCleanup)
}

func upgradeCommand() *cli.Command {
	return command.Client(command.Changes, "upgrade", "show or finish a rolling upgrade", "[finish]",
		command.Help("After all nodes run a new release, "+
			"the cluster keeps using the data format of the previous one, so that you can still downgrade.\n"+
			"Features that need the new format are refused until then. `finish` ends this phase. Otherwise it ends after\n"+
			"upgrade_after (cluster-config.json), a week by default.",
			"eider cluster upgrade                                    (show the downgrade deadline and pending features)",
			"eider cluster upgrade finish                             (downgrades are no longer possible)"),
		option.RequestFlags(),
		parseUpgradeAction, upgradeCluster)
}

func recoverCommand() *cli.Command {
	return command.Local(command.ChangesHost, "recover", "recover a cluster that permanently lost its majority", "[DIR...]",
		command.Help(`Without DIR the connected node inspects itself and all reachable nodes; with DIR the command reads
the data directories of stopped nodes. It shows what each contains and which is the most recent, and changes nothing.
It uses a log outside DIR only with --raft-dir, or if the configuration names both directories.

With --yes, the connected node, or the most recent data directory, becomes the only voter of the cluster in a
new epoch. Its log becomes authoritative. Former members cannot continue with their old state: when they
restart, they rejoin automatically, either with matching data or empty, with their files in quarantine/left-behind.
Make sure that the lost nodes are off: changes that they still commit would be lost.`,
			"eider cluster recover -c cluster-config.json -n 2",
			"eider cluster recover --yes -c cluster-config.json -n 2",
			"eider cluster recover eider-data/0 eider-data/2",
			"eider cluster recover --yes eider-data/0 eider-data/2"),
		option.ConnectionFlags(option.BoolFlag("yes", "recover the cluster; without it, nothing changes", "y"),
			option.BoolFlag("force",
				"with --yes: continue even if another data directory is more recent; its extra changes are lost"),
			option.StringFlag(option.RaftDir, "log `DIR` of the one data directory; with --yes, the command writes to it"),
			option.JSONFlag(), option.TimeoutFlag(30*time.Second)),
		recoverCluster)
}

func rotateCookiesCommand() *cli.Command {
	return command.Client(command.Changes, "rotate-cookies", "rotate the DNS Cookie secrets now", "",
		command.Help("The leader rotates them every 24 hours automatically. All nodes share the secrets, and cookies remain valid\n"+
			"for one rotation. If the secrets have leaked, rotate three times, since the next one is stored in advance:\n"+
			"clients receive new cookies with their next responses, and no query fails.",
			"eider cluster rotate-cookies",
			"eider cluster rotate-cookies -c cluster-config.json -n 1"),
		option.ConnectionFlags(option.TimeoutFlag(option.DefaultTimeout), option.JSONFlag()),
		cmdline.NoArgs, rotateCookies)
}
