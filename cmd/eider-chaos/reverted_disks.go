package main

import (
	"slices"
	"strings"

	"github.com/miekg/dns"
)

// copyDisk returns the files of a node, like a snapshot of its virtual machine.
func (inj *injection) copyDisk(n *node) map[string][]byte {
	n.kill()
	files, err := readTree(n.DataDir)
	inj.check(err)
	inj.start(n)
	inj.check(inj.s.waitHealthy(healTimeout))
	return files
}

// revertDisk kills a node and replaces its files with the result of copyDisk.
func (inj *injection) revertDisk(n *node, files map[string][]byte) {
	n.kill()
	n.markDataLost()
	inj.mayCause(n, damageProblems...)
	inj.check(writeTree(n.DataDir, files))
}

// revertOne starts a node from an earlier copy of its disk while the others run. No change is lost.
func revertOne(inj *injection) {
	n := inj.randomNode()
	files := inj.copyDisk(n)
	inj.hold()
	inj.log("reverts the disk of %s", n.ID)
	inj.revertDisk(n, files)
	inj.rejoin(n)
}

// revertQuorum reverts a disk while the other nodes that have a change are down. The change may be
// lost, but then these nodes must be reported when they return. The clients pause, so that their
// history stays complete.
func revertQuorum(inj *injection) {
	s := inj.s
	if len(s.nodes) < 3 || len(s.nodes)%2 == 0 {
		inj.log("skipped: it needs an odd number of nodes from 3")
		return
	}

	s.operating.Lock()
	defer s.operating.Unlock()

	order := inj.randomNodes(len(s.nodes))
	reverted := order[0]
	holders := order[1 : 1+len(order)/2]
	lagging := order[1+len(order)/2:]

	files := inj.copyDisk(reverted)
	if err := inj.makeLeader(holders[0]); err != nil { // the lagging nodes must know the term of the change
		inj.log("skipped: %v", err)
		return
	}
	inj.requireChanges(s.nodes) // all nodes have the changes of the clients

	for _, n := range lagging {
		n.kill()
	}
	const label = "lost"
	text := func(n *node) []string { return n.Data(label+"."+healthZone, dns.TypeTXT) }
	inj.require("a majority accepts a change", func() bool { return s.observer.change(holders[0], label, 0) == nil })
	acknowledged := text(holders[0])
	hasChange := func(n *node) bool { return slices.Equal(text(n), acknowledged) }
	for _, n := range holders {
		inj.require("node "+n.ID+" applies the change", func() bool { return hasChange(n) })
	}

	inj.log("stops %v, reverts the disk of %s, and starts it with %v", nodeIDs(holders), reverted.ID, nodeIDs(lagging))
	for _, n := range holders {
		inj.mayCause(n, "changes_lost")
		n.mayDiverge.Store(true)
		defer n.mayDiverge.Store(false)
		inj.terminate(n)
	}

	inj.revertDisk(reverted, files)
	for _, n := range append([]*node{reverted}, lagging...) {
		inj.start(n)
	}
	inj.holdUntilJudged()

	var findings []finding
	for _, n := range holders {
		inj.start(n)
		findings = append(findings, finding{n.ID, holdsLost})
	}
	inj.require("a change succeeds", func() bool { return s.observer.change(lagging[0], "later", 0) == nil })

	if hasChange(lagging[0]) {
		inj.log("the change has survived")
	} else {
		s.observer.declare(findings...)
		s.observer.awaitReports(inj.ctx)
		s.observer.declare()
		for _, n := range holders {
			// The node is silent by now, so only its admin socket shows the change.
			dump, err := n.Fetch("/v1/dump?zone="+healthZone, healTimeout)
			if err != nil || !strings.Contains(string(dump), acknowledged[0]) {
				s.fail("%v: node %s has dropped the last copy of an acknowledged change", inj.fault, n.ID)
			}
			inj.killAndWipe(n) // as the problem advises
			inj.start(n)
		}
	}

	if inj.check(s.waitHealthy(healTimeout)) {
		for _, n := range order {
			n.markRecovered()
		}
	}
}
