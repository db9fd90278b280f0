package clustercmd

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/invitation"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/cmd/eider/internal/commands/certcmd"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/util/suggest"
)

// invitationPlan derives roles and configurations from the command line and the members.
type invitationPlan struct {
	c        *cli.Context
	issuer   *nodefiles.Issuer
	members  []consensus.Member // those that have joined
	expected []consensus.Member // also the others, such as the former members after a recovery
	status   monitor.ClusterStatus
	invitees []invitee
}

// invitee is a node that gets an invitation: a new node, or a member that needs new files.
type invitee struct {
	invitation.Terms // for a member, Role is invitation.Member, whether it votes or not
	node             config.Node
	votes            bool
	isListed         bool // it gets the configuration of `cluster init` unchanged
}

// planInvitations checks the arguments, each ID or ID=ADDRESS, against the cluster. It invites nobody yet.
// If the old CAs of a rekey are no longer trusted, it removes them from issuer.Bundle.
func planInvitations(
	ctx context.Context, c *cli.Context, node *client.Client, issuer *nodefiles.Issuer, args []string,
) (*invitationPlan, error) {
	members, err := node.Members(ctx)
	if err != nil {
		return nil, err
	}
	if members.Cluster != issuer.Config.Cluster {
		return nil, fmt.Errorf("connected to cluster %q, but the configuration belongs to %q", members.Cluster, issuer.Config.Cluster)
	}

	p := &invitationPlan{c: c, issuer: issuer, expected: members.Nodes}
	p.members = slices.DeleteFunc(slices.Clone(members.Nodes), func(m consensus.Member) bool { return !m.In })
	if p.status, err = node.Cluster(ctx); err != nil {
		return nil, err
	}

	self, status := p.find(p.status.Responder)
	secret := status.Conditions.Secret
	if issuer.Config.NoBootstrap && secret.Remembered > 0 {
		return nil, fmt.Errorf("the secret_file of node %s is wrong, and must not spread; see `eider cluster health`", self.ID)
	}
	if secret.Unusable > 0 {
		output.Warning(c, "the secret_file of node %s does not decrypt all keys; see `eider cluster health`", self.ID)
	}
	if err := p.checkSecret(&status); err != nil {
		return nil, err
	}
	if !status.Rekey.TrustsOldCAs() {
		issuer.Bundle.Transitional = nil
	}

	for _, arg := range args {
		next, err := p.parseInvitee(arg)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(p.invitees, func(other invitee) bool { return other.ID == next.ID || other.Address == next.Address }) {
			return nil, cmdline.Errorf(c, "%q repeats an ID or address; every node needs its own", arg)
		}
		if isLoopback(hostOf(self.Address)) && !isLoopback(hostOf(next.Address)) {
			return nil, fmt.Errorf("other hosts cannot reach node %s at %s; first give it another address: %s",
				self.ID, self.Address, suggest.Command("eider setup %v=ADDRESS --replace-config", self.ID))
		}

		p.invitees = append(p.invitees, next)
		if _, err := p.configure(next); err != nil {
			return nil, cmdline.Errorf(c, "%w", err)
		}
	}
	return p, p.checkAccepted(ctx, node)
}

// checkSecret returns an error if the files would lack the secret of the connected node, unless that
// node has a wrong one, which an invitation may repair.
func (p *invitationPlan) checkSecret(connected *monitor.NodeStatus) error {
	id := connected.SecretID
	isWrong := connected.Conditions.Secret.Remembered > 0 || connected.Conditions.Secret.Unusable > 0
	isUnknown := id == "" || id == access.NoSecret
	if isWrong || isUnknown || !p.issuer.LacksSecret(id) {
		return nil
	}

	return fmt.Errorf("node %s uses the secret %s, which the files here lack; connect to the cluster of these files or, "+
		"if its secret was replaced, copy %s.%[2]s from a host", connected.ID, id, p.issuer.Config.SecretFile)
}

// checkAccepted returns an error if members lack the CA of a new voter, which would count for the
// quorum without reaching them. It only warns of those that are unreachable or invited, too. It may
// wait for some seconds, and update p.status.
func (p *invitationPlan) checkAccepted(ctx context.Context, node *client.Client) (err error) {
	isNewVoter := func(in invitee) bool { return in.Role != invitation.Member && in.votes }
	if len(p.issuer.Bundle.CAs) == 1 || !slices.ContainsFunc(p.invitees, isNewVoter) {
		return nil
	}

	const patience, poll = 5 * time.Second, 250 * time.Millisecond
	for end := time.Now().Add(patience); ; time.Sleep(poll) { // a member may have just received its files
		var lacking, uncertain []string
		for i := range p.status.Nodes {
			n := &p.status.Nodes[i]
			isInvited := slices.ContainsFunc(p.invitees, func(in invitee) bool { return in.ID == n.ID })
			switch lacksCA := certcmd.LacksCA(n, p.issuer.CA()); {
			case n.ID == p.c.String("replace"): // it will be removed
			case lacksCA && !isInvited:
				lacking = append(lacking, n.ID)
			case lacksCA || n.Role == monitor.RoleUnreachable:
				uncertain = append(uncertain, n.ID)
			}
		}

		switch {
		case lacking == nil && uncertain != nil:
			output.Warning(p.c, "members reject a new voter until they have the new CA; first give it to %s", strings.Join(uncertain, ", "))
			return nil
		case lacking == nil:
			return nil
		case time.Now().After(end):
			return fmt.Errorf("members that lack the new CA, and would reject a new voter: %s; "+
				"first run `%s`, and its commands on those hosts",
				strings.Join(lacking, ", "), suggest.Command("eider cluster invite %v", lacking))
		}
		if p.status, err = node.Cluster(ctx); err != nil {
			return err
		}
	}
}

func (p *invitationPlan) lifetime() time.Duration {
	return cmp.Or(p.c.Duration("expires"), invitation.MaxLifetime)
}

// find returns zero values unless id is a member.
func (p *invitationPlan) find(id string) (member consensus.Member, status monitor.NodeStatus) {
	if i := slices.IndexFunc(p.members, func(m consensus.Member) bool { return m.ID == id }); i >= 0 {
		member = p.members[i]
	}
	if i := slices.IndexFunc(p.status.Nodes, func(n monitor.NodeStatus) bool { return n.ID == id }); i >= 0 {
		status = p.status.Nodes[i]
	}
	return member, status
}

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

// findExpected returns a node that the cluster has admitted, even if it has not joined, or else the zero value.
func (p *invitationPlan) findExpected(id string) consensus.Member {
	if i := slices.IndexFunc(p.expected, func(m consensus.Member) bool { return m.ID == id }); i >= 0 {
		return p.expected[i]
	}
	return consensus.Member{}
}

// roleOf returns the role of a member.
func (p *invitationPlan) roleOf(id string) invitation.Role {
	switch member, status := p.find(id); {
	case status.Witness:
		return invitation.Witness
	case nodefiles.ShouldVote(member):
		return invitation.Voter
	}
	return invitation.NonVoter
}

// chooseRole returns the role in which a node will run.
func (p *invitationPlan) chooseRole(id string) (invitation.Role, error) {
	member, status := p.find(id)
	replaced := p.c.String("replace")
	switch {
	case member.In && replaced != "" && replaced != id:
		return "", fmt.Errorf("node %s is already a member; use `%s`", id, suggest.Command("eider cluster replace %v %v", replaced, id))
	case p.c.Bool("non-voter") && nodefiles.ShouldVote(member):
		return "", fmt.Errorf("node %s is a voter; first run `%s`", id, suggest.Command("eider cluster demote %v", id))
	case p.c.Bool("non-voter"):
		return invitation.NonVoter, nil
	case p.c.Bool(option.Witness) || status.Witness:
		return invitation.Witness, nil
	case member.In:
		return p.roleOf(id), nil
	case replaced != "": // the node refuses an unknown one
		return p.roleOf(replaced), nil
	case p.findExpected(id).Vote == "no" && !p.c.IsSet("non-voter"):
		return invitation.NonVoter, nil
	}
	return invitation.Voter, nil
}

// parseInvitee parses ID=ADDRESS, or the ID of a member, which then keeps its addresses.
func (p *invitationPlan) parseInvitee(arg string) (in invitee, err error) {
	id, _, hasAddress := strings.Cut(arg, "=")
	member, status := p.find(id)
	role, err := p.chooseRole(id)
	if err != nil {
		return in, err
	}

	parse := config.ParseInitialNode
	if role == invitation.Witness {
		parse = config.ParseInitialWitness
	}

	listed, unlisted := p.issuer.Config.Node(id) // unlisted is an error: nil if the configuration has the node
	remembered, isRemembered := p.issuer.Remembered(id)
	keepsRole := remembered.Witness || role != invitation.Witness
	switch {
	case hasAddress:
		in.node, err = parse(arg)
	case !member.In:
		return in, fmt.Errorf("%q is not a member; name a new node as ID=ADDRESS, for example ns4=192.0.2.4", id)
	case unlisted == nil && !p.issuer.Config.NoBootstrap:
		in.node = listed
		in.isListed = true
	case isRemembered && keepsRole && remembered.RaftLoc == member.Address:
		in.node = remembered
	default:
		in.node, err = parse(id + "=" + member.Address + knownPorts(&status, role))
	}
	if err != nil {
		return in, cmdline.Errorf(p.c, "%w", err)
	}

	in.votes = role != invitation.NonVoter
	in.Terms = invitation.Terms{ID: id, Address: in.node.RaftLoc, Role: role, Replaces: p.c.String("replace")}
	in.NoCAKey = p.isDeniedCAKey(id) || p.isDeniedCAKey(in.Replaces)
	if p.c.IsSet("no-ca-key") || in.node.Witness { // the status of a dead witness may not show its role
		in.NoCAKey = p.c.Bool("no-ca-key") || in.node.Witness
	}
	if member.In {
		in.Role = invitation.Member
		in.Replaces = ""
	}

	if isRunning := member.In && status.Role != monitor.RoleUnreachable; isRunning && hasAddress && in.Address != member.Address {
		return in, fmt.Errorf("node %s is running at %s; choose another ID, or stop it first", id, member.Address)
	}
	if unlisted == nil && hasAddress && listed.RaftLoc != in.Address {
		output.Warning(p.c, "the configuration still lists node %s at %s; update its addresses under \"nodes\", "+
			"or `eider cluster files` and later invitations use the old ones", id, listed.RaftLoc)
	}
	return in, nil
}

// isDeniedCAKey reports whether an earlier invitation has withheld the CA key from a node.
func (p *invitationPlan) isDeniedCAKey(id string) bool {
	return p.findExpected(id).NoCAKey
}

// warnAboutEarlierTerms says what becomes of the terms under which a new node was admitted before.
func (p *invitationPlan) warnAboutEarlierTerms(in invitee) {
	earlier := p.findExpected(in.ID)
	if in.Role == invitation.Member || in.Replaces != "" {
		return
	}

	if earlier.Replaces != "" {
		output.Warning(p.c, "with this token, node %s no longer replaces node %s; to keep that, add --replace", in.ID, earlier.Replaces)
	}
	if in.Role == invitation.NonVoter && !p.c.IsSet("non-voter") {
		output.Notice(p.c, "node %s stays a non-voter; for a voter, add --non-voter=false", in.ID)
	}
}

// warnAboutWitness warns if an invitee may not get the role that the user expects.
func (p *invitationPlan) warnAboutWitness(in invitee) {
	member, status := p.find(in.ID)
	isRunningFullNode := member.In && status.Role != monitor.RoleUnreachable && !status.Witness
	if isRunningFullNode && in.node.Witness {
		output.Warning(p.c, "node %s stays a full node unless you add --replace-config on its host; "+
			"either way, it gets no CA key until an invitation has --no-ca-key=false", in.ID)
	}

	// All witnesses are denied the CA key, and only a running one reports its role.
	_, replaced := p.find(in.Replaces)
	if in.Role == invitation.Voter && replaced.Role == monitor.RoleUnreachable && p.isDeniedCAKey(in.Replaces) {
		output.Warning(p.c, "node %s will answer queries; if node %s was a witness, repeat the command with --witness", in.ID, in.Replaces)
	}
}

// warnAboutCAKey says what the first --no-ca-key for a node cannot do.
func (p *invitationPlan) warnAboutCAKey(in invitee) {
	if !p.c.Bool("no-ca-key") || p.isDeniedCAKey(in.ID) {
		return
	}

	if in.Role == invitation.Member {
		output.Warning(p.c, "if the host of node %s already has the CA key, it can use it until you run `eider cluster rekey`", in.ID)
	}
	output.Notice(p.c, "the cluster stores --no-ca-key only if the token is used while it has a quorum; "+
		"otherwise repeat the option in the next invitation of node %s", in.ID)
}

// knownPorts returns the ports of a member that follow its cluster port in ID=ADDRESS, if it reports them.
func knownPorts(status *monitor.NodeStatus, role invitation.Role) (text string) {
	locs := []string{status.OperatorAddr}
	if role != invitation.Witness {
		if len(status.QueryAddrs) == 0 {
			return ""
		}
		locs = []string{status.QueryAddrs[0], status.OperatorAddr}
	}

	for _, loc := range locs {
		if _, port, err := net.SplitHostPort(loc); err == nil {
			text += ":" + port
		}
	}
	return text
}

// configure returns the configuration of an invitee.
func (p *invitationPlan) configure(in invitee) (*nodefiles.Files, error) {
	base := p.issuer
	if in.isListed {
		return nodefiles.Parse(base.ConfigText, config.FileName, in.ID)
	}

	wanted := config.HostFile{Base: base.ConfigText, OnlyCommon: base.Config.NoBootstrap, Cluster: base.Config.Cluster, Node: in.node}
	for _, m := range p.members {
		if m.ID != in.ID && m.Voter {
			wanted.Join = append(wanted.Join, m.Address)
		}
	}
	for _, other := range p.invitees { // the inviting node may fail after they have joined
		if other.ID != in.ID && other.Role != invitation.Member {
			wanted.Join = append(wanted.Join, other.Address)
		}
	}
	return nodefiles.Configured(wanted)
}

// open makes the files of an invitee, and hands them to the node, encrypted for a token.
func (p *invitationPlan) open(ctx context.Context, node *client.Client, in invitee, token invitation.Token) (invitation.Receipt, error) {
	files, err := p.configure(in)
	if err != nil {
		return invitation.Receipt{}, err
	}
	if err := p.issuer.Complete(files, in.votes && !in.NoCAKey); err != nil {
		return invitation.Receipt{}, err
	}

	var archive bytes.Buffer
	if err := files.WriteArchive(&archive); err != nil {
		return invitation.Receipt{}, err
	}

	offer := token.Offer(in.Terms, archive.Bytes())
	offer.Lifetime = p.lifetime()
	offer.Config = files.ConfigText
	offer.Certificate = files.Certificate().Raw
	_, inviter := p.find(p.status.Responder)
	offer.Secrets = append(files.FurtherSecrets(), inviter.SecretID)
	for _, ca := range p.issuer.Bundle.All() {
		offer.CAs = append(offer.CAs, pki.CAID(ca))
	}

	receipt, err := node.Invite(ctx, offer)
	if err != nil {
		return receipt, err
	}
	return receipt, p.issuer.Remember(files) // a refused invitation must not replace the files of a member
}

// countVoters returns the number of voters after all invited nodes have joined. If there are already more
// than two, it does not count the invitations.
func (p *invitationPlan) countVoters(ctx context.Context, node *client.Client) int {
	voters := countIntendedVoters(p.members)
	if voters > 2 { // the exact number does not matter
		return voters
	}
	list, _ := node.Invitations(ctx) // only for a warning
	for _, in := range list.Invitations {
		if (in.Role == invitation.Voter || in.Role == invitation.Witness) && in.Replaces == "" {
			voters++
		}
	}
	return voters
}

func countIntendedVoters(members []consensus.Member) (voters int) {
	for _, m := range members {
		if nodefiles.ShouldVote(m) && m.Replaces == "" {
			voters++
		}
	}
	return voters
}
