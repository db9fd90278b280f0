package main

import (
	"context"
	"time"

	"github.com/eider-dns/eider/cluster/consensus"
)

// memberTimeout limits one attempt to change the members.
const memberTimeout = 5 * time.Second

// changeMember requests an operation on n through another node. If disturb is true, the leader is
// killed at a random moment during the request.
func (inj *injection) changeMember(kind consensus.MemberKind, n *node, disturb bool) error {
	via := n
	if others := inj.s.except(n); len(others) > 0 {
		via = others[inj.rnd.IntN(len(others))]
	}
	result := make(chan error)
	leader := inj.leader()
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), memberTimeout)
		defer cancel()
		_, err := via.client.ChangeMembers(ctx, consensus.MemberOp{Kind: kind, ID: n.ID, Vote: true})
		result <- err
	}()
	if disturb && leader.snapshot().state == up {
		time.Sleep(time.Duration(inj.rnd.Int64N(int64(20 * time.Millisecond))))
		inj.log("kills leader %s", leader.ID)
		leader.kill()
		inj.start(leader)
	}
	err := <-result
	inj.log("%s %s at %s: %v", kind, n.ID, via.ID, err)
	return err
}

// insist repeats an operation, even after the run has ended, until isDone accepts its outcome.
func (inj *injection) insist(kind consensus.MemberKind, n *node, isDone func(error) bool) {
	for end := time.Now().Add(healTimeout); !isDone(inj.changeMember(kind, n, false)); time.Sleep(500 * time.Millisecond) {
		if time.Now().After(end) {
			inj.s.fail("%v: %s %s has no effect after %v: %v", inj.fault, kind, n.ID, healTimeout, inj.s.checkHealth())
			return
		}
	}
}

// changeVoters demotes and promotes a node while leaders are killed, often during a network fault.
// Requests may fail, or take effect late.
func changeVoters(inj *injection) {
	n := inj.randomNode()
	for end := time.Now().Add(inj.length); inj.activeUntil(end); {
		for _, kind := range []consensus.MemberKind{consensus.MemberDemote, consensus.MemberPromote} {
			_ = inj.changeMember(kind, n, inj.rnd.IntN(3) == 0) // it is logged
			inj.wait(time.Duration(inj.rnd.Int64N(int64(2 * time.Second))))
		}
	}
	inj.insist(consensus.MemberPromote, n, func(err error) bool { return err == nil && inj.s.waitHealthy(memberTimeout) == nil })
}

// removeMember removes a dead node, and lets it join with an empty disk. The leader is killed during
// both operations.
func removeMember(inj *injection) {
	if len(inj.s.nodes) < 3 {
		inj.log("skipped: it needs three nodes")
		return
	}
	n := inj.randomNode()
	inj.mayCause(nil, "join_request", "former_name_server")
	inj.killAndWipe(n)
	isRemoved := func() bool {
		members, err := inj.s.except(n)[0].client.Members(context.Background())
		return err == nil && len(members.Nodes) < len(inj.s.nodes)
	}
	_ = inj.changeMember(consensus.MemberRemove, n, true) // it is logged
	inj.insist(consensus.MemberRemove, n, func(err error) bool { return err == nil || isRemoved() })
	inj.hold()
	if inj.changeMember(consensus.MemberJoin, n, true) != nil {
		inj.insist(consensus.MemberJoin, n, func(err error) bool { return err == nil })
	}
	inj.rejoin(n)
}
