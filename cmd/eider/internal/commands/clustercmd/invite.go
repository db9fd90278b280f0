package clustercmd

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/installed"
	"github.com/eider-dns/eider/cluster/consensus/invitation"
	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/suggest"
)

func inviteCommand() *cli.Command {
	return command.Client(command.Changes, "invite", "invite hosts to the cluster, or renew their certificates", "[ID[=ADDRESS]...]",
		command.Help("It prints one command for each host. Its token works once, within an hour, and until the connected node restarts.\n"+
			"Run it where the CA key is: with sudo on a voter, or in the directory of `eider cluster init` or `eider setup --dir`.\n"+
			"A member keeps its role and configuration, and gets a new certificate and the current CAs and secrets.\n"+
			"ADDRESS is HOST[:RAFTPORT[:DNSPORT[:OPERATORPORT]]]; a witness has no DNSPORT.",
			"eider cluster invite ns2=192.0.2.2 ns3=192.0.2.3",
			"eider cluster invite nas=192.0.2.3 --witness",
			"eider cluster invite ns4=192.0.2.4 --replace ns1",
			"eider cluster invite ns2                                 (a new certificate or host for a member)",
			"eider cluster invite --list",
			"eider cluster invite --cancel ns3"),
		option.ConnectionFlags(
			option.BoolFlag("non-voter", "invite nodes that answer queries but never vote"),
			option.BoolFlag(option.Witness, "invite voters that answer no queries"),
			option.StringFlag("replace", "`ID` of the node to remove once the new one has its role"),
			option.BoolFlag("no-ca-key", "withhold the CA key from a voter, also in later invitations, until --no-ca-key=false"),
			option.StringFlag("ca-key", "private key `FILE` of an external CA; it is not passed on"),
			&cli.DurationFlag{Name: "expires", Value: invitation.MaxLifetime, Usage: "`DURATION` of the invitation, at most 1h"},
			option.BoolFlag("list", "list the invitations that can still be used"),
			option.BoolFlag("cancel", "cancel the invitations for the IDs"),
			option.TimeoutFlag(time.Minute), option.JSONFlag()),
		parseInvite,
		func(ctx context.Context, c *cli.Context, node *client.Client, issuer *nodefiles.Issuer) error {
			switch {
			case c.Bool("list"):
				return listInvitations(ctx, c, node)
			case c.Bool("cancel"):
				return cancelInvitations(ctx, c, node)
			}
			return invite(ctx, c, node, issuer, c.Args().Slice())
		})
}

// parseInvite checks the command line. It opens the CA for new invitations; with --list and --cancel, the
// issuer is nil.
func parseInvite(c *cli.Context) (*nodefiles.Issuer, error) {
	modes := []string{"non-voter", option.Witness, "replace", "list", "cancel"}
	modes = slices.DeleteFunc(modes, func(flag string) bool { return !c.IsSet(flag) })
	replacesWithWitness := slices.Equal(modes, []string{option.Witness, "replace"}) // the role of a dead witness may be unknown
	switch {
	case len(modes) > 1 && !replacesWithWitness:
		return nil, cmdline.Errorf(c, "--%s cannot be combined with --%s", modes[0], modes[1])
	case c.Bool("list"):
		return nil, cmdline.CheckArgs(c, 0, 0, "no argument with --list")
	case c.Bool("cancel"):
		return nil, cmdline.CheckArgs(c, 1, config.MaxNodes, "the ID of an invited node")
	case c.IsSet("replace") && c.NArg() != 1:
		return nil, cmdline.Errorf(c, "--replace requires one new node; for example ns4=192.0.2.4 --replace ns1")
	case c.Duration("expires") <= 0 || c.Duration("expires") > invitation.MaxLifetime:
		return nil, cmdline.Errorf(c, "--expires: %v is not positive and at most 1h", c.Duration("expires"))
	}
	if err := cmdline.CheckArgs(c, 1, config.MaxNodes, "ID=ADDRESS of a new node, or the ID of a member"); err != nil {
		return nil, err
	}

	// Find the configuration, and thus the CA. The default is that of the service.
	path := filepath.Join(installed.ConfigDir(), config.FileName)
	switch {
	case c.IsSet(option.Config):
		path = c.String(option.Config)
	case cmdline.FileExists(option.DefaultConfig):
		path = option.DefaultConfig
	case !cmdline.FileExists(config.DefaultDataDir), c.IsSet("socket"), c.IsSet(option.DataDir): // keep the default
	case cmdline.FileExists(path):
		return nil, fmt.Errorf("the node in %s hides the service; move it away, or run the command in another directory",
			config.DefaultDataDir)
	default:
		return nil, fmt.Errorf("the node in %s has no certificates; stop it, and run `%s`",
			config.DefaultDataDir, suggest.Command("eider setup ID=ADDRESS --from=%v", config.DefaultDataDir))
	}
	return nodefiles.OpenIssuer(path, c.String("ca-key"))
}

// invited is the output of an invitation with --json.
type invited struct {
	Status string `json:"status"`
	invitation.Terms
	Token   string `json:"token"`
	Command string `json:"command"`
}

// invite opens an invitation for each of args, which have the form ID[=ADDRESS], and prints its command.
func invite(ctx context.Context, c *cli.Context, node *client.Client, issuer *nodefiles.Issuer, args []string) error {
	plan, err := planInvitations(ctx, c, node, issuer, args)
	if err != nil {
		return err
	}

	for _, guest := range plan.invitees {
		token := invitation.NewToken()
		receipt, err := plan.open(ctx, node, guest, token)
		if err != nil {
			return err
		}
		token.Bind(receipt)
		plan.warnAboutCAKey(guest)
		plan.warnAboutWitness(guest)
		plan.warnAboutEarlierTerms(guest)

		line := "sudo " + suggest.Command("eider setup --join=%v", token.Encode())
		host := hostOf(guest.Address)
		if isLoopback(host) {
			line = suggest.Command("eider setup --join=%v --dir=%v", token.Encode(), guest.ID)
		}
		err = output.Outcome(c, invited{"OK", guest.Terms, token.Encode(), line},
			"on %s (%s, %s), run:\n  %s", guest.ID, host, guest.RoleText(), line)
		if err != nil {
			return err
		}
	}

	output.Notice(c, "each token works once, until %s; keep it as secret as the keys of the cluster",
		time.Now().Add(plan.lifetime()).Format("15:04 MST"))
	if plan.countVoters(ctx, node) == 2 {
		output.Warning(c, twoVoters)
	}
	return nil
}

const twoVoters = "with two voters, changes stop if either fails; add a third node or a witness"

func listInvitations(ctx context.Context, c *cli.Context, node *client.Client) error {
	list, err := node.Invitations(ctx)
	if err != nil {
		return err
	}

	warnUnreachable(c, list)
	if c.Bool("json") {
		return output.JSON(c, append([]invitation.Invitation{}, list.Invitations...))
	}

	w := output.Columns(c.App.Writer)
	fmt.Fprintln(w, "NODE\tADDRESS\tROLE\tSTATE\tEXPIRES\tINVITER")
	for _, s := range list.Invitations {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%v\t%s\n",
			s.ID, s.Address, s.RoleText(), s.State, time.Duration(s.SecondsLeft)*time.Second, s.Inviter)
	}
	return w.Flush()
}

func warnUnreachable(c *cli.Context, list invitation.List) {
	if len(list.Unreachable) > 0 {
		output.Warning(c, "no response from %s; a node that is still running keeps its invitations", strings.Join(list.Unreachable, ", "))
	}
}

func cancelInvitations(ctx context.Context, c *cli.Context, node *client.Client) error {
	var missing []string
	for _, id := range c.Args().Slice() {
		list, err := node.CancelInvitation(ctx, id)
		if err != nil {
			return err
		}

		warnUnreachable(c, list)
		if len(list.Invitations) == 0 {
			missing = append(missing, id)
		}
		for _, s := range list.Invitations {
			if s.State == invitation.Claimed {
				output.Warning(c, "the host at %s may already have the files of node %s; if it is not yours, treat it as stolen",
					s.ClaimedFrom, id)
			}
		}
	}

	members, _ := node.Members(ctx) // only for a warning
	for _, m := range members.Nodes {
		if !m.In && slices.Contains(c.Args().Slice(), m.ID) {
			output.Warning(c, "node %s may still join; to prevent that, run `%s`", m.ID, suggest.Command("eider cluster remove %v", m.ID))
		}
	}

	if missing != nil {
		return fmt.Errorf("no open invitation for %s; `eider changes --all` shows whether one was used", strings.Join(missing, ", "))
	}
	return output.Outcome(c, output.Answer{Status: "OK"}, "OK")
}
