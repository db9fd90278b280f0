// Package accesscmd implements the commands for credentials and permissions: key, keytab, acl, token,
// user, session, web, connect, disconnect, context and sync.
package accesscmd

import (
	"context"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/auth/accounts"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
)

// readRoleHelp describes the role read in a list of roles.
const readRoleHelp = "read can read zones and the state of the cluster, but no secrets, tokens, users, alert targets or queries,\n"

// The commands for keys, access rules, tokens, users and sessions. The arguments of command.Client
// are: name, summary, arguments, help, flags, the function that parses the command line, and the
// one that sends the requests.

func Key() *cli.Command {
	return command.Group("key", "manage TSIG keys and the secret that encrypts keys",
		command.Client(command.ChangesAccess, "add", "add a TSIG key to the cluster", "NAME",
			command.Help("Without --secret a random secret is generated; `eider key export NAME` shows it.\n"+
				"A key grants nothing until an access rule names it: see `eider acl add`.\n"+
				"Use hmac-md5 and hmac-sha1 only for clients that support nothing else. "+
				"hmac-sha256-128 also accepts signatures truncated to 128 bits.",
				"eider key add ddns-key",
				"eider key add ddns-key --algorithm hmac-sha512",
				"eider key add ddns-key --secret \"$(head -c 32 /dev/urandom | base64)\""),
			option.RequestFlags(
				&cli.StringFlag{
					Name:  "algorithm",
					Value: "hmac-sha256",
					Usage: "`ALGORITHM`: hmac-sha256, -sha224, -sha384, -sha512, -sha1, -md5",
				},
				option.StringFlag("secret", "secret in `BASE64`; default: a random one")),
			parseNewKey, addKey),

		command.Client(command.Reads, "list", "list the TSIG keys without their secrets", "",
			command.Help("Keys that the connected node cannot decrypt are marked: it lacks the cluster's secret file.",
				"eider key list", "eider key list --json"),
			option.ConnectionFlags(option.JSONFlag()), cmdline.NoArgs, command.PrintList((*client.Client).Keys, "", formatKeyInfo)),

		rotateKeyCommand(),

		command.Client(command.ChangesAccess, "remove", "remove a TSIG key from the cluster", "NAME",
			command.Help("First remove the access rules that name the key (`eider acl list`), "+
				"and the zone settings that do (primaries, notify, template).\nDormant rules, whose zones were deleted, go with the key.",
				"eider key remove ddns-key"),
			option.RequestFlags(), keyNameArg, command.RunChange((*client.Client).RemoveKey)),

		command.Client(command.Reads, "export", "print a TSIG key with its secret", "NAME",
			command.Help("nsupdate is the format of `nsupdate -k FILE` and BIND, knot that of Knot's configuration, "+
				"and knsupdate that of `knsupdate -y`.",
				"eider key export ddns-key > ddns.key && nsupdate -k ddns.key",
				"eider key export ddns-key --format knot"),
			option.RequestFlags(&cli.StringFlag{Name: "format", Value: "nsupdate", Usage: "output `FORMAT`: nsupdate, knot or knsupdate"}),
			parseKeyExport, exportKey),

		command.Local(command.ChangesHost, "init-secret", "create the file that encrypts TSIG keys", "",
			command.Help("The file encrypts the TSIG keys in the log and in checkpoints. "+
				"Create it once, at the path of \"secret_file\" in the configuration,\nand copy it to every node. "+
				"A node without it serves all zones but cannot verify signatures. Running nodes detect the file without a restart.\n"+
				"The configuration is that of -c, of the working directory, or of the local service. "+
				"Without a configuration, the file is secret.key in the data directory,\n"+
				"and a single node creates it at its start.\n"+
				"Keys from a backup can only be decrypted with the file of the cluster that created them.",
				"eider key init-secret -c cluster-config.json",
				"eider key init-secret"),
			[]cli.Flag{
				option.ConfigFlag(), option.DataDirFlag(), option.JSONFlag(),
				option.BoolFlag("force", "create the file although the cluster has keys, whose secret is lost; never overwrites a file"),
			},
			initSecret),

		command.Client(command.Reads, "export-secret", "print the secret that a running node uses", "",
			command.Help("Use it to repair a secret_file that was deleted or replaced, before the node restarts.\n"+
				"It works only on the Unix socket of a node on Linux, for root and the user of the node. The audit log records it.",
				"eider key export-secret", "eider key export-secret -c cluster-config.json -n 1"),
			option.RequestFlags(), cmdline.NoArgs, exportSecret),

		command.Client(command.Changes, "adopt-secret", "accept a new secret_file in place of a lost one", "",
			command.Help("A node encrypts nothing while its secret_file does not decrypt the stored keys. "+
				"If the right file is lost everywhere,\ncreate one with `eider key init-secret --force`, "+
				"copy it to all nodes, and run this command. It deletes nothing:\n"+
				"`eider cluster health` lists the keys that you must replace.",
				"eider key adopt-secret", "eider key adopt-secret -c cluster-config.json"),
			option.RequestFlags(), cmdline.NoArgs, adoptSecret),

		newSecretCommand(), listSecretsCommand(), switchSecretCommand(), retireSecretCommand(),
		listStolenCommand(), acceptStolenCommand())
}

func ACL() *cli.Command {
	return command.Group("acl", "control who may update, transfer, notify and query a zone",
		command.Client(command.ChangesAccess, "add", "add an access rule for an identity or a network", "",
			command.Help("Everything that no rule allows is denied. "+
				"If a rule has both --key and --prefix, both must match. A message with several updates\n"+
				"is applied only if rules allow all of them; a key with --own that may also transfer only skips the other names.\n"+
				"Source addresses of UDP messages can be forged: prefer keys.\n"+
				"Operations: transfer covers AXFR and IXFR, notify covers NOTIFY messages of a primary, "+
				"and query covers all other queries.\n"+
				"Everyone may query a zone without a query rule. If a zone has query rules, only matching clients may query it.\n"+
				"A rule with --tls applies only to encrypted connections (query_tls_loc, query_quic_loc, query_https_loc). "+
				"The client still needs the key or an address.\n"+
				"--name and --type restrict updates. "+
				"--name is NAME, subtree:NAME, wildcard:*.NAME (all names below NAME), label:LABEL (all names with that first label),\n"+
				"self (the name of the key) or any.\n"+
				"For Kerberos, self means the name of a machine, and the PTR records that point to it.\n"+
				"With --type, a client may delete a whole name only if its rules cover the types of all records at that name.\n"+
				"With --own, the key, token or user owns the records that it adds. "+
				"It cannot change other records or use names that have them,\n"+
				"and its zone transfers and API responses contain only its own records. "+
				"This applies to all of its rules for the zone.\n"+
				"--shared lets it add records to names and RRsets of others. "+
				"With --expires, every update of a name renews its records there.",
				"eider acl add --zone example.com --key ddns-key --allow update",
				"eider acl add --zone example.com --key external-dns --allow update,transfer --own",
				"eider acl add --zone example.com --key dhcp --allow update --own --expires 8d",
				"eider acl add --zone example.com --key certbot --allow update --own --shared --name "+
					"_acme-challenge.example.com --type TXT",
				"eider acl add --zone example.com --key acme --allow update --name subtree:_acme-challenge.www.example.com --type TXT",
				"eider acl add --zone example.com --token acme --allow update --name subtree:_acme-challenge.example.com --type TXT",
				"eider acl add --zone example.com --user carol --allow update --name www.example.com --type A,AAAA",
				"eider acl add --zone example.com --realm EXAMPLE.COM --allow update --name self --type A,AAAA --own",
				"eider acl add --zone example.com --principal 'DC1$@EXAMPLE.COM' --allow update --own --shared",
				"eider acl add --zone example.com --key secondary --prefix 192.0.2.0/24 --allow transfer",
				"eider acl add --zone example.com --key dhcp --allow update --view office",
				"eider acl add --zone example.com --key secondary --tls --allow transfer",
				"eider acl add --zone corp.example.com --prefix 10.0.0.0/8 --allow query --hidden  # other "+
					"clients are answered from example.com",
				"eider acl add --zone example.com,example.net --key secondary --allow transfer",
				"eider acl add --zone '*' --key secondary --allow transfer                  # all current and future zones",
				"eider acl add --zone dyn.example.com --prefix 192.0.2.0/24 --prefix 2001:db8::/32 --allow update --type A,AAAA"),

			option.RequestFlags(ruleFlags()...),
			ruleFromFlags, addRule),

		command.Client(command.Reads, "list", "list the access rules and their numbers", "",
			command.Help("Everything that no rule allows is denied.\n"+
				"For a deleted zone, a rule is dormant: it only restricts queries, until that zone is restored.",
				"eider acl list", "eider acl list --json"),
			option.ConnectionFlags(option.JSONFlag()), cmdline.NoArgs, command.PrintList((*client.Client).Rules, "", formatRule)),

		command.Client(command.ChangesAccess, "remove", "remove an access rule", "NUMBER",
			command.Help("`eider acl list` shows the numbers. The next new rule reuses the number, so scripts should add --expect.\n"+
				"A removal that gives clients more access is refused: that of the last rule for the queries of a zone,\n"+
				"or of a rule with --own or --view whose clients also have a wider rule. So is one that cuts off a secondary.",
				"eider acl remove 3", "eider acl remove 3 --zone example.net", `eider acl remove 3 --expect="$rule"`),
			option.RequestFlags(&cli.StringSliceFlag{Name: "zone", Usage: "remove only these `ZONE`s from the rule, comma-separated"},
				&cli.StringFlag{Name: "expect", Usage: "fail unless the number still has this `RULE`, as listed in text or JSON"},
				option.ExposureFlag("remove the rule even if that gives clients more access")),
			ruleNumberArg, removeRule))
}

// ruleFlags returns the flags of `eider acl add`.
func ruleFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringSliceFlag{Name: "zone", Usage: "`ZONE`s that the rule applies to, comma-separated; * for all (not for query)"},
		option.StringFlag("key", "`NAME` of the TSIG key that must sign the message"),
		option.StringFlag("token", "`NAME` of the token with role rules that authenticates HTTP requests; * for all, with self"),
		option.StringFlag("user", "`NAME` of a user of the web interface with the role rules"),
		option.StringFlag("group", "`NAME` of a group at the identity provider"),
		option.StringFlag("principal",
			"Kerberos client `NAME` with its realm; or '*$@REALM' or 'host/*@REALM' for all such machines"),
		option.StringFlag("realm", "Kerberos `REALM`, for all its principals"),
		&cli.StringSliceFlag{
			Name:  "prefix",
			Usage: "source `PREFIX` of the message, for example 192.0.2.0/24, or an address; repeatable",
		},
		&cli.StringSliceFlag{Name: "except-key", Usage: "with --prefix only: `NAME` of a key to which the rule does not apply"},
		option.BoolFlag("tls", "require an encrypted connection"),
		&cli.StringSliceFlag{Name: "allow", Usage: "allowed `OPERATION`: update, transfer, notify or query; comma-separated"},
		option.BoolFlag("hidden", "answer denied clients from the parent zone instead of refusing their queries"),
		option.StringFlag("view", "transfer the zone as clients of `VIEW` see it, or update the records of that view"),
		option.BoolFlag("members", "with transfer only: --zone names catalogs, and the rule also covers their members"),
		option.ExposureFlag("add the rule even if secondaries then publish a private zone"),
		option.BoolFlag("own", "limit each key, token, user or principal to its own records"),
		option.BoolFlag("shared", "with --own: allow adding records next to those of others"),
		option.BoolFlag("narrow", "default with --token and a single --name: read only that name; --narrow=false: the zone"),
		option.BoolFlag("replace-ptr",
			"with --own and self: let a machine replace the PTR records of the address that it connects from"),
		option.StringFlag("expires", "with --own: default and maximum lease `DURATION` of the records, for example 8d"),
		&cli.StringFlag{Name: "name", Value: "any", Usage: "`NAMES` that may be updated"},
		&cli.StringSliceFlag{
			Name: "type",
			Usage: "record `TYPE`s that may be updated, for example A,AAAA; repeatable; " +
				"default: all except ALIAS, POOL and the records of views",
		},
	}
}

func Token() *cli.Command {
	return command.Group("token", "create, rotate and remove API tokens",
		command.Client(command.ChangesAccess, "add", "create a token for a program that uses the API", "NAME",
			command.Help("The token is printed once; the cluster stores only a hash. It is valid at the http_loc of every node.\n"+
				"Except with the role rules, it is also valid at operator_loc, which commands use.\n"+
				"Roles: admin has full access, metrics can read only metrics,\n"+readRoleHelp+
				"rules has the permissions of its access rules (eider acl add --token). NAME appears in the audit log.",
				"eider token add external-dns > token",
				"eider token add acme --role rules --wait all       # an ACME client that needs no propagation delay",
				"eider token add dashboard --role read --expires 30d",
				"eider zone list --socket ns1.example.org:8053 --ca tls/ca.pem --token-file token"),
			option.RequestFlags(
				&cli.StringFlag{Name: "role", Value: string(callers.Admin), Usage: "`ROLE`: admin, read, metrics or rules"},
				option.StringFlag("wait", "`all`: answer each change over HTTP after all reachable nodes have applied it"),
				&cli.StringFlag{
					Name:  "expires",
					Value: defaultTokenLifetime,
					Usage: "validity `DURATION`, for example 90d or 12h; or never",
				}),
			parseNewToken, createToken),
		command.Client(command.Reads, "list", "list the tokens without their secrets", "",
			command.Help("Expired tokens are listed until you remove them.", "eider token list", "eider token list --json"),
			option.RequestFlags(), cmdline.NoArgs, command.PrintList((*client.Client).Tokens, "NAME\tROLE\tCREATED\tEXPIRES", formatToken)),
		rotateTokenCommand(),
		command.Client(command.ChangesAccess, "remove", "remove a token", "NAME",
			command.Help("Nodes reject the token as soon as they have applied the change. "+
				"The access rules that name it are removed, too.\nTo replace its secret and keep them, use `eider token rotate`.",
				"eider token remove external-dns"),
			option.RequestFlags(), cmdline.OneArg("the NAME of a token"), command.RunChange((*client.Client).RemoveToken)))
}

func User() *cli.Command {
	return command.Group("user", "manage the users of the web interface",
		command.Client(command.ChangesAccess, "add", "add a user of the web interface", "NAME",
			command.Help("It prints a link with which the user can set a password, once, within 3 days.\n"+
				"Roles: admin has full access,\n"+readRoleHelp+
				"rules sees the zones that access rules grant (eider acl add --user)\n"+
				"and can make the changes they allow. NAME appears in the history of zones and in the audit log.",
				"eider user add alice",
				"eider user add bob --role read",
				"eider user add carol --role rules"),
			option.RequestFlags(&cli.StringFlag{Name: "role", Value: string(callers.Admin), Usage: "`ROLE`: admin, read or rules"},
				webURLFlag()),
			parseInvitation, inviteUser((*client.Client).AddUser)),

		command.Client(command.Reads, "list", "list the users of the web interface", "",
			command.Help("It shows who has set a password, when invitations expire, and who has a second factor.",
				"eider user list", "eider user list --json"),
			option.RequestFlags(), cmdline.NoArgs,
			command.PrintList((*client.Client).Users, "NAME\tROLE\tCREATED\tPASSWORD\tSECOND FACTOR", formatUser)),

		command.Client(command.ChangesAccess, "reset", "reset a user's password", "NAME",
			command.Help("The old password and all sessions of the user become invalid at once. "+
				"It prints a link to set a new password, as `eider user add` does.",
				"eider user reset alice"),
			option.RequestFlags(webURLFlag()),
			parseInvitation, inviteUser(func(
				node *client.Client, ctx context.Context, name string, _ callers.Role,
			) (accounts.NewUser, error) { //nolint:revive // as a method of Client
				return node.ResetUser(ctx, name)
			})),

		setRoleCommand(),

		command.Client(command.ChangesAccess, "remove-2fa", "remove a user's second factor", "NAME",
			command.Help("For users who have lost their phone and their recovery codes. The password stays valid. "+
				"Their sessions end, and they sign in with only the password\n"+
				"until they set up a new second factor. `eider user list` shows who has one.", "eider user remove-2fa alice"),
			option.RequestFlags(), cmdline.OneArg("the NAME of a user"), command.RunChange(removeSecondFactor)),

		command.Client(command.ChangesAccess, "remove", "remove a user of the web interface", "NAME",
			command.Help("Nodes end the user's sessions as soon as they have applied the change. "+
				"The access rules that name the user are removed, too.",
				"eider user remove alice"),
			option.RequestFlags(), cmdline.OneArg("the NAME of a user"), command.RunChange((*client.Client).RemoveUser)))
}

func Session() *cli.Command {
	return command.Group("session", "list and end sessions of the web interface",
		command.Client(command.Reads, "list", "list the open sessions of the web interface", "",
			command.Help("It shows who signed in, from which address and browser, and when the session expires.",
				"eider session list", "eider session list --json"),
			option.RequestFlags(), cmdline.NoArgs,
			command.PrintList(openSessions, "ID\tUSER\tSIGNED IN\tEXPIRES\tADDRESS\tBROWSER", sessionLine)),
		command.Client(command.Changes, "end", "end sessions of the web interface", "[ID]...",
			command.Help("`eider session list` shows the IDs. "+
				"The user's password or token stays valid: see `eider user reset` and `eider token remove`.",
				"eider session end 5f2b9c31d04e7a86",
				"eider session end --user alice"),
			option.RequestFlags(option.StringFlag("user", "end all sessions of the user `NAME`")),
			parseSessionSelection, endSessions))
}
