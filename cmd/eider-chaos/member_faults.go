package main

import (
	"context"
	"time"

	"github.com/eider-dns/eider/cluster"
)

// memberTimeout limits one attempt to change the members.
const memberTimeout = 5 * time.Second

// changeMember requests an operation on n through another node. If disturb is true, the leader is
// killed at a random moment during the request.
func (f *injection) changeMember(kind cluster.MemberKind, n *node, disturb bool) error {
	via := n
	if others := f.s.except(n); len(others) > 0 {
		via = others[f.rnd.IntN(len(others))]
	}
	result := make(chan error)
	leader := f.leader()
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), memberTimeout)
		defer cancel()
		_, err := via.client.ChangeMembers(ctx, cluster.MemberOp{Kind: kind, ID: n.ID, Vote: true})
		result <- err
	}()
	if disturb && leader.snapshot().state == up {
		time.Sleep(time.Duration(f.rnd.Int64N(int64(20 * time.Millisecond))))
		f.log("kills leader %s", leader.ID)
		leader.kill()
		f.start(leader)
	}
	err := <-result
	f.log("%s %s at %s: %v", kind, n.ID, via.ID, err)
	return err
}

// insist repeats an operation until it succeeds and done returns true, even if the run is over.
func (f *injection) insist(kind cluster.MemberKind, n *node, done func() bool) {
	for end := time.Now().Add(healTimeout); f.changeMember(kind, n, false) != nil || !done(); time.Sleep(500 * time.Millisecond) {
		if time.Now().After(end) {
			f.s.fail("%v: %s %s has no effect after %v: %v", f.fault, kind, n.ID, healTimeout, f.s.checkHealth())
			return
		}
	}
}

// changeVoters demotes and promotes a node while leaders are killed, often during a network fault.
// Requests may fail, or take effect late.
func changeVoters(f *injection) {
	n := f.randomNode()
	for end := time.Now().Add(f.length); f.activeUntil(end); {
		for _, kind := range []cluster.MemberKind{cluster.MemberDemote, cluster.MemberPromote} {
			_ = f.changeMember(kind, n, f.rnd.IntN(3) == 0) // it is logged
			f.wait(time.Duration(f.rnd.Int64N(int64(2 * time.Second))))
		}
	}
	f.insist(cluster.MemberPromote, n, func() bool { return f.s.waitHealthy(memberTimeout) == nil })
}

// removeMember removes a dead node, and lets it join with an empty disk. The leader is killed during
// both operations.
func removeMember(f *injection) {
	if len(f.s.nodes) < 3 {
		f.log("skipped: it needs three nodes")
		return
	}
	n := f.randomNode()
	f.mayCause(nil, "join_request", "former_name_server")
	f.killAndWipe(n)
	isRemoved := func() bool {
		members, err := f.s.except(n)[0].client.Members(context.Background())
		return err == nil && len(members.Nodes) < len(f.s.nodes)
	}
	_ = f.changeMember(cluster.MemberRemove, n, true) // it is logged
	f.require("node "+n.ID+" is removed", func() bool { return isRemoved() || f.changeMember(cluster.MemberRemove, n, false) == nil })
	f.hold()
	if f.changeMember(cluster.MemberJoin, n, true) != nil {
		f.insist(cluster.MemberJoin, n, func() bool { return true })
	}
	f.rejoin(n)
}
