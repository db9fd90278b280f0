package consensus

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/nodecerts"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/cluster/consensus/invitation"
)

// An invitation lets a host fetch the files of a node from a member, with a token (package invitation).
// It exists only at the node that has opened it, so listing and canceling ask all members (callAll).
//
// The log gets only its steps, for the history (recordStep), and the permission to join once a host has
// used it (admit). With the role invitation.Member, it brings new files to an existing member instead.

// invitationTimeout limits the wait for a node or a leader without which an invitation can continue.
const invitationTimeout = 3 * time.Second

// invitations connects the invitations of this node to the members and their history.
type invitations struct {
	node   *Node
	keys   *pki.Keeper // nil without TLS
	server invitation.Server
}

// Invite opens an invitation at this node, and cancels earlier ones for the same ID. The cluster
// admits the node when a host uses it, provided that verify then returns nil.
func (n *Node) Invite(ctx context.Context, o invitation.Offer, verify func() error) (invitation.Receipt, error) {
	in := &n.invitations
	members := n.Members(ctx)
	cert, err := in.check(&o, members.Nodes)
	if err != nil {
		return invitation.Receipt{}, err
	}

	o.Cluster = invitation.Cluster{ID: members.ClusterID, Epoch: members.Epoch, Founding: members.Founding}
	checkTrust := in.watchTrust(cert, o.CAs)
	o.Verify = func() error { return cmp.Or(verify(), checkTrust()) }

	if err := in.recordStep(ctx, o.Terms, invitation.Open, ""); err != nil {
		return invitation.Receipt{}, err
	}
	if err := n.certificates.invited.add(ctx, nodecerts.Describe(o.ID, cert)); err != nil {
		return invitation.Receipt{}, err
	}
	in.callAll(ctx, o.ID) // cancels the earlier invitations

	key, err := in.server.Add(o, in.onUse(ctx, o.Terms, o.Verify))
	return invitation.Receipt{Address: n.self.RaftLoc, ServerKey: key}, err
}

// onUse returns the function that admits the host which uses an invitation. It attributes the change to the
// author in ctx. It takes the terms instead of the offer, since it must not retain the files.
func (in *invitations) onUse(ctx context.Context, terms invitation.Terms, verify func() error) func(context.Context, string) error {
	author, reason := memberAuthor(ctx)
	var isAdmitted atomic.Bool // a repetition must not undo a removal

	return func(ctx context.Context, from string) error {
		if err := verify(); err != nil {
			return fmt.Errorf("%w; get a new token with `eider cluster invite`", err)
		}
		if isAdmitted.Load() {
			return nil
		}

		if err := in.admit(WithMemberAuthor(ctx, author, reason), terms, from); err != nil {
			return err
		}
		isAdmitted.Store(true)
		return nil
	}
}

// Invitations returns the invitations of all nodes that can still be used.
func (n *Node) Invitations(ctx context.Context) invitation.List {
	return n.invitations.callAll(ctx, "")
}

// CancelInvitation cancels the invitations for a node, and returns them.
func (n *Node) CancelInvitation(ctx context.Context, id string) (invitation.List, error) {
	if err := config.CheckID(id); err != nil {
		return invitation.List{}, err
	}

	list := n.invitations.callAll(ctx, id)
	if len(list.Invitations) == 0 {
		return list, nil
	}
	return list, n.invitations.recordStep(ctx, list.Invitations[0].Terms, invitation.Canceled, "")
}

// check returns the certificate of the invited node, or an error if it could not join.
func (in *invitations) check(o *invitation.Offer, members []Member) (*x509.Certificate, error) {
	if in.keys == nil {
		return nil, errors.New("invitations require \"tls\" on the cluster port; without it, use `eider cluster admit`")
	}
	if err := errors.Join(o.Check(), config.CheckID(o.ID)); err != nil {
		return nil, err
	}
	if err := checkTerms(o.Terms, members); err != nil {
		return nil, err
	}

	switch cert, err := x509.ParseCertificate(o.Certificate); {
	case err != nil:
		return nil, fmt.Errorf("the certificate of the invited node: %w", err)
	case o.Role == invitation.Member: // invitations bring a new CA to the members, so they need not trust it yet
		return cert, nil
	case in.node.Rekey().TrustsOldCAs(), in.node.Rekey().MustStartOver():
		return nil, errors.New("a new node cannot join during a rekey; first run `eider cluster rekey finish`")
	case !in.trusts(cert):
		return nil, fmt.Errorf("node %s does not trust the CA that signs the invitation; run the command with the files of its cluster, "+
			"or give the members the new CA first", in.node.id)
	default:
		return cert, nil
	}
}

func (in *invitations) trusts(cert *x509.Certificate) bool {
	return in.keys.Trusts(tls.ConnectionState{PeerCertificates: []*x509.Certificate{cert}}, pki.RoleNode)
}

// watchTrust returns a function that returns an error once this node has ended its trust in the
// certificate of an invitation, or in one of the CAs in its files.
func (in *invitations) watchTrust(cert *x509.Certificate, cas []string) func() error {
	wasTrusted := in.trusts(cert)
	before := in.keys.TrustedCAs()
	return func() error {
		now := in.keys.TrustedCAs()
		isRetired := func(id string) bool { return slices.Contains(before, id) && !slices.Contains(now, id) }
		if (wasTrusted && !in.trusts(cert)) || slices.ContainsFunc(cas, isRetired) {
			return errors.New("since the invitation, its certificate was revoked, or one of its CAs was retired")
		}
		return nil
	}
}

// checkTerms returns an error if an invitation conflicts with the members.
func checkTerms(t invitation.Terms, members []Member) error {
	for _, m := range members {
		switch {
		case !m.In:
		case m.ID == t.ID && t.Role != invitation.Member:
			return fmt.Errorf("node %s is already a member; invite it again without a role", t.ID)
		case m.ID != t.ID && m.Address == t.Address:
			return fmt.Errorf("the address %s belongs to node %s; to replace its host, invite %s, or remove that node first",
				t.Address, m.ID, m.ID)
		}
	}

	required := t.Replaces
	if t.Role == invitation.Member {
		required = t.ID
	}
	if required != "" && !slices.ContainsFunc(members, func(m Member) bool { return m.ID == required && m.In }) {
		return unknownMemberError(required)
	}
	return nil
}

// admit lets the node of an invitation join.
func (in *invitations) admit(ctx context.Context, t invitation.Terms, from string) error {
	err := checkTerms(t, in.node.Members(ctx).Nodes)
	if err != nil {
		return fmt.Errorf("the members have changed since the invitation: %w; get a new token with `eider cluster invite`", err)
	}

	if t.Role != invitation.Member {
		op := memberRequest{MemberOp: MemberOp{Kind: MemberJoin, ID: t.ID, By: t.Replaces, Vote: t.Role != invitation.NonVoter}}
		op.Invitation.NoCAKey = t.NoCAKey // the node is never expected without it, even if recordStep fails
		_, err = in.node.requestMemberOp(ctx, op)
	}
	if err == nil {
		err = in.recordStep(ctx, t, invitation.Used, from)
	}
	if err != nil {
		return fmt.Errorf("the cluster cannot admit node %s now: %w; see `eider cluster health` on a member, and repeat the command",
			t.ID, err)
	}

	in.node.log.Info("invitation used", slog.String("peer", t.ID), slog.String("from", from))
	return nil
}

// callAll returns the invitations of all members. With a cancelID, it cancels those for that node, and returns only them.
func (in *invitations) callAll(ctx context.Context, cancelID string) (list invitation.List) {
	n := in.node
	ctx, cancel := context.WithTimeout(ctx, n.ScaleTimeout(invitationTimeout))
	defer cancel()

	addresses := n.Addresses()
	ids := slices.Sorted(maps.Keys(addresses))
	found := make([][]invitation.Invitation, len(ids))
	errs := make([]error, len(ids))

	var calls sync.WaitGroup
	for i, id := range ids {
		if id == n.id {
			found[i] = in.onCall(cancelID)
			continue
		}
		calls.Go(func() {
			answer, err := n.calls.Call(ctx, id, callInvitations, []byte(cancelID))
			if err == nil {
				err = json.Unmarshal(answer, &found[i])
			}
			errs[i] = err
		})
	}
	calls.Wait()

	for i, id := range ids {
		if errs[i] != nil {
			list.Unreachable = append(list.Unreachable, id)
		}
		for _, status := range found[i] {
			status.Inviter = id
			list.Invitations = append(list.Invitations, status)
		}
	}
	return list
}

// onCall answers callInvitations.
func (in *invitations) onCall(cancelID string) []invitation.Invitation {
	if cancelID == "" {
		return in.server.List()
	}
	return in.server.Cancel(cancelID)
}

// invitationEvent is the latest step of any invitation. It is stored in the table of members, whose
// changes the history records.
type invitationEvent struct {
	Mark  datadir.Token    `json:"mark"` // distinguishes equal steps
	ID    string           `json:"id"`
	Role  string           `json:"role"`
	State invitation.State `json:"state"`
	From  string           `json:"from,omitempty"`
}

// invitationStep is the argument of memberInvitation: an Event, or the state of a Rekey.
type invitationStep struct {
	Event   invitationEvent `json:"event,omitzero"`
	NoCAKey bool            `json:"no_ca_key"`
	Rekey   *Rekey          `json:"rekey,omitempty"`
}

// recordStep adds a step to the history. Only the invitation of a new node fails without a quorum: members
// may need their files to regain one.
func (in *invitations) recordStep(ctx context.Context, t invitation.Terms, state invitation.State, from string) error {
	n := in.node
	isOptional := t.Role == invitation.Member || state == invitation.Canceled
	if isOptional {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, n.ScaleTimeout(invitationTimeout))
		defer cancel()
	} else if !in.awaitLeader(ctx) {
		return fmt.Errorf("a new node needs a quorum, and node %s knows no leader; bring the other voters back or, "+
			"if most are permanently lost, first run `eider cluster recover`", n.id)
	}

	step := invitationStep{Event: invitationEvent{datadir.NewToken(), t.ID, t.RoleText(), state, from}, NoCAKey: t.NoCAKey}
	_, err := n.requestMemberOp(ctx, memberRequest{MemberOp: MemberOp{Kind: memberInvitation, ID: t.ID}, Invitation: step})
	if err != nil && isOptional {
		n.log.Warn("failed to add an invitation to the history", slog.String("peer", t.ID), slog.Any("err", err))
		return nil
	}
	return err
}

// awaitLeader reports whether there is a leader, at the latest after a few elections.
func (in *invitations) awaitLeader(ctx context.Context) bool {
	const electionWait = 10 * time.Second
	ctx, cancel := context.WithTimeout(ctx, in.node.ScaleTimeout(electionWait))
	defer cancel()
	_, err := in.node.WaitLeader(ctx)
	return err == nil
}

func (s invitationStep) applyTo(t *memberTable) error {
	if s.Rekey != nil {
		return t.setRekey(*s.Rekey)
	}

	t.Invitation = s.Event
	if member, ok := t.Nodes[s.Event.ID]; ok && s.Event.State == invitation.Used {
		member.NoCAKey = s.NoCAKey
		t.Nodes[s.Event.ID] = member
	}
	return nil
}

// DescribeInvitation formats the step of an invitation between two tables of members in an event of
// the history. id is empty if the event is another change.
func DescribeInvitation(before, after []byte) (id string, state invitation.State, text string) {
	var old, next memberTable
	if json.Unmarshal(before, &old) != nil || json.Unmarshal(after, &next) != nil || old.Invitation == next.Invitation {
		return "", "", ""
	}

	e := next.Invitation
	text = e.Role + ", " + string(e.State)
	if e.From != "" {
		text += " by " + e.From
	}
	return e.ID, e.State, text
}
