package consensus

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"time"

	"github.com/eider-dns/eider/cluster/datadir"
	"github.com/eider-dns/eider/cluster/internal/invitation"
	"github.com/eider-dns/eider/store/record"
)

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

// record adds a step to the history. Only the invitation of a new node fails without a quorum: members
// may need their files to regain one.
func (in *invitations) record(ctx context.Context, t invitation.Terms, state invitation.State, from string) error {
	n := in.node
	if n.ClusterLevel() < record.Level9 {
		return nil
	}
	isOptional := t.Role == invitation.Member || state == invitation.Canceled
	if isOptional {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, n.Patience(invitationPatience))
		defer cancel()
	} else if !in.awaitLeader(ctx) {
		return fmt.Errorf("a new node needs a quorum, and node %s knows no leader; bring the other voters back or, "+
			"if most are permanently lost, first run `eider cluster recover`", n.id)
	}
	step := invitationStep{Event: invitationEvent{datadir.NewToken(), t.ID, t.RoleText(), state, from}, NoCAKey: t.NoCAKey}
	_, err := n.requestMemberOp(ctx, memberRequest{MemberOp{Kind: memberInvitation, ID: t.ID}, step})
	if err != nil && isOptional {
		n.log.Warn("failed to add an invitation to the history", slog.String("peer", t.ID), slog.Any("err", err))
		return nil
	}
	return err
}

// awaitLeader reports whether there is a leader, at the latest after a few elections.
func (in *invitations) awaitLeader(ctx context.Context) bool {
	const electionPatience = 10 * time.Second
	ctx, cancel := context.WithTimeout(ctx, in.node.Patience(electionPatience))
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
