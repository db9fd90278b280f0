package clustercmd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/consensus/invitation"
	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
	"github.com/eider-dns/eider/cluster/procedures/rekey"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/cmd/eider/internal/commands/accesscmd"
	"github.com/eider-dns/eider/cmd/eider/internal/commands/backupcmd"
	"github.com/eider-dns/eider/cmd/eider/internal/commands/certcmd"
	"github.com/eider-dns/eider/cmd/eider/internal/commands/historycmd"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/util/suggest"
)

func rekeyCommand() *cli.Command {
	flags := func(more ...cli.Flag) []cli.Flag {
		return append(more, option.BoolFlag(option.DryRun, "show the steps without changing anything"),
			option.ConfigFlag(), option.TimeoutFlag(time.Minute), option.JSONFlag())
	}
	cmd := command.Local(command.Changes, "rekey", "replace the CA and the secret, and lock a host out", "",
		command.Help("Run it with sudo on a voter of `eider setup`. It removes and revokes the stolen nodes, cancels all invitations,\n"+
			"creates a CA and a secret, and prints a command for each other host. Run those, and then `eider cluster rekey finish`.\n"+
			"Repeat it after an interruption, or for new tokens. A further stolen node starts it over, with another CA and secret.",
			"eider cluster rekey --stolen ns4",
			"eider cluster rekey                                      (a planned replacement)",
			"eider cluster rekey finish"),
		flags(&cli.StringSliceFlag{Name: "stolen", Usage: "`ID` of a node whose host is stolen; repeatable"}),
		startRekey)
	cmd.Subcommands = []*cli.Command{
		command.Local(command.Changes, "finish", "end the trust in the old CA, and switch the secret", "",
			command.Help("Once a quorum has new certificates, it ends the trust in the old CA on all nodes.\n"+
				"Once all members have their files, it switches and retires the secret.\n"+
				"It also rotates the secrets of DNS Cookies, and makes a backup.\n"+
				"It then lists the changes to review, and the keys that a thief still has. You can repeat it.\n"+
				"Run it on the host of `eider cluster rekey`, unless that host is lost.",
				"eider cluster rekey finish",
				"eider cluster rekey finish --since 2026-12-20"),
			flags(&cli.StringFlag{Name: "since", Value: "7d", Usage: "`TIME` of the theft: an age (24h, 7d) or a date (2026-12-20)"},
				option.BoolFlag("yes", "do not ask whether the new secret has an off-site copy", "y")),
			finishRekey),
	}
	return cmd
}

// parseRekey returns the host and the options that both steps have.
func parseRekey(c *cli.Context) (host rekey.Host, opts rekey.Options, err error) {
	if err := cmdline.CheckArgs(c, 0, 0, "no argument except finish; name a stolen node with --stolen"); err != nil {
		return host, opts, err
	}

	files, err := certcmd.OpenStore(c)
	if err != nil {
		return host, opts, fmt.Errorf("%w; run the command with sudo on the host of a voter", err)
	}

	host = rekey.Host{
		Certificates: files, Config: files.Config, ConfigPath: files.ConfigPath, CAFile: files.CAFile, CAKey: files.CAKey,
		SaveBackup: backupcmd.Save, ReplaceSecret: accesscmd.ReplaceSecret,
	}
	return host, rekey.Options{DryRun: c.Bool(option.DryRun), Timeout: c.Duration("timeout")}, nil
}

func rekeyOutput(c *cli.Context) rekey.Output {
	return rekey.Output{
		Noticef:   func(format string, a ...any) { say(c, format, a...) },
		Warnf:     output.Warner(c),
		Removed:   func(done client.MemberResult) { noteFormerServers(c, done) },
		Canceling: func(list invitation.List) { warnUnreachable(c, list) },
		Switched:  func(found access.SecretInventory) { accesscmd.WarnOfUndecryptable(c, found) },
		HasCopy: func() bool {
			return !output.MayAsk(c) || output.PromptChoice(c.Context, c, "Does that copy exist? [y/n]", "yn") == 'y'
		},
	}
}

// say prints a message; with --json to standard error.
func say(c *cli.Context, format string, a ...any) {
	output.Advice(c, func(c *cli.Context) { output.Message(c, format, a...) })
}

func startRekey(c *cli.Context) error {
	host, opts, err := parseRekey(c)
	if err != nil {
		return err
	}
	opts.Stolen = cmdline.SplitLists(c.StringSlice("stolen"))

	started, err := rekey.Start(c.Context, host, opts, rekeyOutput(c))
	if err != nil {
		return err
	}
	if opts.DryRun {
		say(c, "would print a command for each of: %s", output.OrDash(strings.Join(started.NeedInvitation, ", ")))
		return endRekeyDryRun(c)
	}

	ctx, cancel := opts.WithTimeout(c.Context)
	defer cancel()
	if err := inviteGuests(ctx, c, host, started); err != nil {
		return fmt.Errorf("%w\nrepeat this command", err)
	}
	say(c, "afterwards, run `eider cluster rekey finish` on this host")
	return nil
}

// inviteGuests runs `cluster invite` for the members that lack the new files.
func inviteGuests(ctx context.Context, c *cli.Context, host rekey.Host, started rekey.Started) error {
	issuer, err := nodefiles.OpenIssuer(host.ConfigPath, "")
	if err != nil || len(started.NeedInvitation) == 0 {
		return err
	}

	node, err := host.OwnNode()
	if err != nil {
		return err
	}
	defer node.Close()

	if started.OrderMatters {
		say(c, "run the commands in this order: if this host fails, only a host with the new CA key can continue")
	}
	return invite(ctx, c, node, issuer, started.NeedInvitation)
}

func finishRekey(c *cli.Context) error {
	host, opts, err := parseRekey(c)
	if err != nil {
		return err
	}
	if opts.Since, err = historycmd.TimeFlag(c, "since"); err != nil {
		return err
	}
	opts.AlwaysReview = c.IsSet("since")

	finished, err := rekey.Finish(c.Context, host, opts, rekeyOutput(c))
	if finished.Review != nil {
		output.Advice(c, func(c *cli.Context) { printReview(c, finished.Review, opts.Since) })
	}

	switch {
	case err != nil:
		return err
	case opts.DryRun:
		return endRekeyDryRun(c)
	}
	return output.Outcome(c, output.Answer{Status: "OK"}, "OK")
}

func printReview(c *cli.Context, review *rekey.Review, since time.Time) {
	output.Message(c, "\nreview these changes of members, credentials, rules and settings since %s:", since.UTC().Format(time.RFC3339))
	for i := range review.Events {
		output.Line(c, "  %s", historycmd.FormatEvent(&review.Events[i])) // data, not advice
	}
	if review.HasAllChanges {
		output.Message(c, "changes of records (%d): %s",
			review.RecordChanges, suggest.Command("eider changes --since=%v", c.String("since")))
	}
	if !review.HasAllCommands {
		return
	}

	if len(review.Keys) == 0 {
		output.Message(c, "\nno zone key, TSIG key, keytab, second factor or alert target is left to replace")
	} else {
		output.Message(c, "\nthe thief still has the keys that these commands replace; for details, see theft.md")
	}
	for _, line := range review.Keys {
		output.Message(c, "  %s", line)
	}

	if len(review.Credentials) > 0 {
		output.Message(c, "\nunless you have already done so, also replace these credentials:")
	}
	for _, line := range review.Credentials {
		output.Message(c, "  %s", line)
	}
}

func endRekeyDryRun(c *cli.Context) error {
	output.Notice(c, "dry run: nothing was changed")
	if c.Bool("json") {
		return output.JSON(c, output.Answer{Status: output.DryRunStatus})
	}
	return nil
}
