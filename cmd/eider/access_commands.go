package main

import (
	"context"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/accounts"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/tokens"
)

// The commands for keys, access rules, tokens, users and sessions. The arguments of clientCommand
// are: name, summary, arguments, help, flags, the function that parses the command line, and the
// one that sends the requests.

func keyCommands() *cli.Command {
	return group("key", "add, remove and export TSIG keys",
		clientCommand(kindAccess, "add", "add a TSIG key to the cluster", "NAME",
			helpText("Without --secret a random secret is generated; `eider key export NAME` shows it.\n"+
				"A key grants nothing until an access rule names it: see `eider acl add`.\n"+
				"Use hmac-md5 and hmac-sha1 only for clients that support nothing else. "+
				"hmac-sha256-128 also accepts signatures truncated to 128 bits.",
				"eider key add ddns-key",
				"eider key add ddns-key --algorithm hmac-sha512",
				"eider key add ddns-key --secret \"$(head -c 32 /dev/urandom | base64)\""),
			requestFlags(
				&cli.StringFlag{
					Name:  "algorithm",
					Value: "hmac-sha256",
					Usage: "`ALGORITHM`: hmac-sha256, -sha224, -sha384, -sha512, -sha1, -md5",
				},
				stringFlag("secret", "secret in `BASE64`; default: a random one")),
			parseNewKey, runChange((*client.Client).AddKey)),
		clientCommand(kindReads, "list", "list the TSIG keys without their secrets", "",
			helpText("Keys that the connected node cannot decrypt are marked: it lacks the cluster's secret file.",
				"eider key list", "eider key list --json"),
			connectionFlags(jsonFlag()), noArgs, printList((*client.Client).Keys, "", formatKeyInfo)),
		clientCommand(kindAccess, "remove", "remove a TSIG key from the cluster", "NAME",
			helpText("First remove the access rules that name the key (`eider acl list`), "+
				"and the zone settings that do (primaries, notify, template).",
				"eider key remove ddns-key"),
			requestFlags(), keyNameArg, removeKey),
		clientCommand(kindReads, "export", "print a TSIG key with its secret", "NAME",
			helpText("nsupdate is the format of `nsupdate -k FILE` and BIND, knot that of Knot's configuration, "+
				"and knsupdate that of `knsupdate -y`.",
				"eider key export ddns-key > ddns.key && nsupdate -k ddns.key",
				"eider key export ddns-key --format knot"),
			requestFlags(&cli.StringFlag{Name: "format", Value: "nsupdate", Usage: "output `FORMAT`: nsupdate, knot or knsupdate"}),
			parseKeyExport, exportKey),
		localCommand(kindOther, "init-secret", "create the file that encrypts TSIG keys", "",
			helpText("The file encrypts the TSIG keys in the log and in checkpoints. "+
				"Create it once, at the path of \"secret_file\" in the configuration,\nand copy it to every node. "+
				"A node without it serves all zones but cannot verify signatures. Running nodes detect the file without a restart.\n"+
				"The configuration is that of -c, of the working directory, or of the local service. "+
				"Without a configuration, the file is secret.key in the data directory,\n"+
				"and a single node creates it at its start.\n"+
				"Keys from a backup can only be decrypted with the file of the cluster that created them.",
				"eider key init-secret -c cluster-config.json",
				"eider key init-secret"),
			[]cli.Flag{configFlag(), dataDirFlag(), jsonFlag()},
			initSecret))
}

func aclCommands() *cli.Command {
	return group("acl", "control who may update, transfer, notify and query a zone",
		clientCommand(kindAccess, "add", "add an access rule for an identity or a network", "",
			helpText("Everything that no rule allows is denied. "+
				"If a rule has both --key and --prefix, both must match. A message with several updates\n"+
				"is applied only if rules allow all of them. Source addresses of UDP messages can be forged: prefer keys.\n"+
				"Operations: transfer covers AXFR and IXFR, notify covers NOTIFY messages of a primary, "+
				"and query covers all other queries.\n"+
				"Everyone may query a zone without a query rule. If a zone has query rules, only matching clients may query it.\n"+
				"A rule with --tls applies only to encrypted connections (query_tls_loc, query_quic_loc, query_https_loc). "+
				"The client still needs the key or an address.\n"+
				"--name and --type restrict updates. "+
				"--name is NAME, subtree:NAME, wildcard:*.NAME (all names below NAME), self (the name of the key) or any.\n"+
				"For Kerberos, self means the name of a machine, and the PTR records that point to it.\n"+
				"--owner is another spelling of --name, which `eider acl list` prints.\n"+
				"If a rule lists types, it does not allow removing all types of a name at once, "+
				"except to a principal if no others exist.\n"+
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
				"eider acl add --zone example.com --key secondary --tls --allow transfer",
				"eider acl add --zone corp.example.com --prefix 10.0.0.0/8 --allow query --hidden  # other "+
					"clients are answered from example.com",
				"eider acl add --zone example.com,example.net --key secondary --allow transfer",
				"eider acl add --zone '*' --key secondary --allow transfer                  # all current and future zones",
				"eider acl add --zone dyn.example.com --prefix 192.0.2.0/24 --prefix 2001:db8::/32 --allow update --type A,AAAA"),
			requestFlags(
				&cli.StringSliceFlag{Name: "zone", Usage: "`ZONE`s that the rule applies to, comma-separated; * for all (not for query)"},
				stringFlag("key", "`NAME` of the TSIG key that must sign the message"),
				stringFlag("token", "`NAME` of the token with role rules that authenticates HTTP requests; * for all, with self"),
				stringFlag("user", "`NAME` of a user of the web interface with the role rules", "person"),
				stringFlag("group", "`NAME` of a group at the identity provider"),
				stringFlag("principal", "Kerberos client `NAME` with its realm; or '*$@REALM' or 'host/*@REALM' for all such machines"),
				stringFlag("realm", "Kerberos `REALM`, for all its principals"),
				&cli.StringSliceFlag{
					Name:  "prefix",
					Usage: "source `PREFIX` of the message, for example 192.0.2.0/24, or an address; repeatable",
				},
				boolFlag("tls", "require an encrypted connection"),
				&cli.StringSliceFlag{Name: "allow", Usage: "allowed `OPERATION`: update, transfer, notify or query; comma-separated"},
				boolFlag("hidden", "answer denied clients from the parent zone instead of refusing their queries"),
				stringFlag("view", "with transfer only: transfer the zone as clients of `VIEW` see it"),
				boolFlag("own", "limit each key, token, user or principal to its own records"),
				boolFlag("shared", "with --own: allow adding records next to those of others"),
				boolFlag("replace-ptr", "with --own and self: let a machine replace the PTR records of the address that it connects from"),
				stringFlag("expires", "with --own: default and maximum lease `DURATION` of the records, for example 8d"),
				&cli.StringFlag{Name: "name", Aliases: []string{"owner"}, Value: "any", Usage: "`NAMES` that may be updated"},
				&cli.StringSliceFlag{
					Name:  "type",
					Usage: "record `TYPE`s that may be updated, for example A,AAAA; repeatable; default: all",
				}),
			ruleFromFlags, addRule),
		clientCommand(kindReads, "list", "list the access rules and their numbers", "",
			helpText("Everything that no rule allows is denied.", "eider acl list", "eider acl list --json"),
			connectionFlags(jsonFlag()), noArgs, printList((*client.Client).Rules, "", formatRule)),
		clientCommand(kindAccess, "remove", "remove an access rule", "NUMBER",
			helpText("`eider acl list` shows the numbers. The next new rule reuses the number.",
				"eider acl remove 3", "eider acl remove 3 --zone example.net"),
			requestFlags(&cli.StringSliceFlag{Name: "zone", Usage: "remove only these `ZONE`s from the rule, comma-separated"}),
			ruleNumberArg, removeRule))
}

func tokenCommands() *cli.Command {
	return group("token", "create, rotate and remove API tokens",
		clientCommand(kindAccess, "add", "create a token for a program that uses the API", "NAME",
			helpText("The token is printed once; the cluster stores only a hash. It is valid at the operator_loc of every node.\n"+
				"Roles: admin has full access, read can read everything except secrets, metrics can read only metrics,\n"+
				"rules has the permissions of its access rules (eider acl add --token). NAME appears in the audit log.",
				"eider token add external-dns > token",
				"eider token add acme --role rules --wait all       # an ACME client that needs no propagation delay",
				"eider token add dashboard --role read --expires 30d",
				"eider zone list --socket ns1.example.org:8053 --ca tls/ca.pem --token-file token"),
			requestFlags(
				&cli.StringFlag{Name: "role", Value: string(tokens.Admin), Usage: "`ROLE`: admin, read, metrics or rules"},
				stringFlag("wait", "`all`: answer each change over HTTP after all reachable nodes have applied it"),
				&cli.StringFlag{
					Name:  "expires",
					Value: defaultTokenLifetime,
					Usage: "validity `DURATION`, for example 90d or 12h; or never",
				}),
			parseNewToken, createToken),
		clientCommand(kindReads, "list", "list the tokens without their secrets", "",
			helpText("Expired tokens are listed until you remove them.", "eider token list", "eider token list --json"),
			requestFlags(), noArgs, printList((*client.Client).Tokens, "NAME\tROLE\tCREATED\tEXPIRES", formatToken)),
		rotateTokenCommand(),
		clientCommand(kindAccess, "remove", "remove a token", "NAME",
			helpText("Nodes reject the token as soon as they have applied the change. "+
				"Access rules that name it remain and would apply to a new token of that name:\nsee `eider acl list`.",
				"eider token remove external-dns"),
			requestFlags(), oneArg("the NAME of a token"), removeToken))
}

func userCommands() *cli.Command {
	return group("user", "manage the users of the web interface",
		clientCommand(kindAccess, "add", "add a user of the web interface", "NAME",
			helpText("It prints a link with which the user can set a password, once, within 3 days.\n"+
				"Roles: admin has full access, read can read everything except secrets, "+
				"rules sees the zones that access rules grant (eider acl add --user)\n"+
				"and can make the changes they allow. NAME appears in the history of zones and in the audit log.",
				"eider user add alice",
				"eider user add bob --role read",
				"eider user add carol --role rules"),
			requestFlags(&cli.StringFlag{Name: "role", Value: string(tokens.Admin), Usage: "`ROLE`: admin, read or rules"}, webURLFlag()),
			parseInvitation, inviteUser((*client.Client).AddUser)),
		clientCommand(kindReads, "list", "list the users of the web interface", "",
			helpText("It shows who has set a password, when invitations expire, and who has a second factor.",
				"eider user list", "eider user list --json"),
			requestFlags(), noArgs, printList((*client.Client).Users, "NAME\tROLE\tCREATED\tPASSWORD\tSECOND FACTOR", formatUser)),
		clientCommand(kindAccess, "reset", "reset a user's password", "NAME",
			helpText("The old password and all sessions of the user become invalid at once. "+
				"It prints a link to set a new password, as `eider user add` does.",
				"eider user reset alice"),
			requestFlags(webURLFlag()),
			parseInvitation, inviteUser(func(
				node *client.Client, ctx context.Context, name string, _ tokens.Role,
			) (accounts.NewUser, error) { //nolint:revive // as a method of Client
				return node.ResetUser(ctx, name)
			})),
		setRoleCommand(),
		clientCommand(kindAccess, "remove-2fa", "remove a user's second factor", "NAME",
			helpText("For users who have lost their phone and their recovery codes. The password stays valid. "+
				"Their sessions end, and they sign in with only the password\n"+
				"until they set up a new second factor. `eider user list` shows who has one.", "eider user remove-2fa alice"),
			requestFlags(), oneArg("the NAME of a user"), runChange(removeSecondFactor)),
		clientCommand(kindAccess, "remove", "remove a user of the web interface", "NAME",
			helpText("Nodes end the user's sessions as soon as they have applied the change. "+
				"Access rules that name the user remain and would apply to a new user of that name:\nsee `eider acl list`.",
				"eider user remove alice"),
			requestFlags(), oneArg("the NAME of a user"), removeUser))
}

func sessionCommands() *cli.Command {
	return group("session", "list and end sessions of the web interface",
		clientCommand(kindReads, "list", "list the open sessions of the web interface", "",
			helpText("It shows who signed in, from which address and browser, and when the session expires.",
				"eider session list", "eider session list --json"),
			requestFlags(), noArgs, printList(openSessions, "ID\tUSER\tSIGNED IN\tEXPIRES\tADDRESS\tBROWSER", sessionLine)),
		clientCommand(kindChanges, "end", "end sessions of the web interface", "[ID]...",
			helpText("`eider session list` shows the IDs. "+
				"The user's password or token stays valid: see `eider user reset` and `eider token remove`.",
				"eider session end 5f2b9c31d04e7a86",
				"eider session end --user alice"),
			requestFlags(stringFlag("user", "end all sessions of the user `NAME`")),
			parseSessionSelection, endSessions))
}
