// Package narration describes a running node to the user at its terminal: a sentence when the
// situation of the cluster changes, and warnings and errors without the syntax of a log.
//
// It only reads the status that `eider cluster status` shows. Nothing in the node depends on it.
package narration

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/store/util/sleep"
)

// The nodes do not answer at one instant, and Raft passes through states that need no sentence. For
// example, if the leader of three nodes is killed, a follower sees:
//
//  1. The leader does not respond, but still counts as the leader.
//  2. A majority is up, but has no leader.
//  3. Another node leads.
//
// The first two situations are *transitional*: they are only reported if they last for
// transitionTime. Any other is reported when two consecutive samples show it.

const (
	// sampleInterval is the time between two requests for the status.
	sampleInterval = 500 * time.Millisecond
	// confirmInterval replaces it while a change has not been reported.
	confirmInterval = 200 * time.Millisecond
	// transitionTime exceeds the usual duration of an election or an admission.
	transitionTime = 8 * time.Second
	// importTime is the time for which the ready line waits for the zone files.
	importTime = 3 * time.Second
)

// Narrator prints the sentences of one node.
type Narrator struct {
	Out io.Writer
	// WithTarget adds the options that select this cluster to the command that compares a zone file.
	// Other commands, such as `cluster admit`, may be meant for another node.
	WithTarget func(text string) string

	HasBanner bool // the address of the node is already on the screen
	HasInput  bool // the user can type input lines
	// OnlyStart is for a script that starts all nodes. Run prints nothing until all are up and the
	// zone files are loaded, and returns after the start.
	OnlyStart bool
}

// Node is the node that a Narrator describes.
type Node struct {
	ID         string
	Config     *config.Config
	QueryAddrs []string

	Status      func(context.Context) []consensus.NodeStatus // of all members, including this node
	Imported    <-chan Import                                // receives one value, also without zone files
	ExampleName func() string                                // returns a name that can get an address, or ""
}

// Run prints sentences until ctx ends.
func (n *Narrator) Run(ctx context.Context, node *Node) {
	s := story{Narrator: n, node: node, observer: newObserver(node)}
	for {
		statuses := node.Status(ctx)
		if ctx.Err() != nil { // all nodes would seem to be down
			return
		}

		s.advance(s.observer.situationOf(statuses))
		if n.OnlyStart && s.isReady {
			return
		}
		if !sleep.For(ctx, s.nextInterval()) {
			return
		}
	}
}

// story is the state of Narrator.Run.
type story struct {
	*Narrator
	node     *Node
	observer *observer

	latest      *situation // nil before the first sample
	latestSince time.Time
	reported    *situation // nil before the first sample

	isReady     bool   // the ready line has been printed
	lastWaiting string // the last sentence before it
}

func (s *story) nextInterval() time.Duration {
	if s.isReady && s.latest.equal(s.reported) {
		return sampleInterval
	}
	if time.Since(s.latestSince) > transitionTime {
		return sampleInterval
	}
	return confirmInterval
}

// advance prints the sentences that are due after a sample.
func (s *story) advance(now *situation) {
	if s.latest == nil {
		s.introduce(now)
	}
	if s.latest == nil || !now.equal(s.latest) {
		s.latest = now
		s.latestSince = time.Now()
		return
	}
	if now.isTransitional && time.Since(s.latestSince) < transitionTime {
		return
	}

	for _, warning := range now.warningsSince(s.reported) {
		s.print(warning)
	}
	switch {
	case s.isReady:
		s.print(now.changeSince(s.reported, len(s.node.QueryAddrs) > 0))
		s.reportLateImport()
	case now.works():
		s.reportReady(now)
	default:
		s.reportWaiting(now)
	}
	s.reported = now
}

// introduce prints the first line.
func (s *story) introduce(now *situation) {
	s.reported = &situation{}
	if s.HasBanner || s.OnlyStart {
		return
	}

	if !now.isTransitional && !now.works() {
		s.lastWaiting = now.waitingText()
	}
	s.print(clauses(addressText(s.node.ID, s.node.QueryAddrs), s.lastWaiting))
}

func (s *story) reportWaiting(now *situation) {
	text := now.waitingText()
	if text != s.lastWaiting && !s.OnlyStart {
		s.print(text)
	}
	s.lastWaiting = text
}

// reportReady prints the ready line, unless it is worth waiting for the zone files.
func (s *story) reportReady(now *situation) {
	if s.OnlyStart && len(now.up) < len(now.members) {
		return
	}

	select {
	case result := <-s.node.Imported:
		s.reportImport(now.readyText(), &result)
	default:
		if s.OnlyStart || time.Since(s.latestSince) < importTime {
			return
		}
		s.print(clauses(now.readyText(), "still loading the zone files"))
	}
	s.isReady = true
}

func (s *story) reportLateImport() {
	select {
	case result := <-s.node.Imported:
		s.reportImport("", &result)
	default:
	}
}

// reportImport ends the start. readyText is "" if it has been printed before.
func (s *story) reportImport(readyText string, result *Import) {
	s.print(clauses(readyText, result.loadedText()))
	s.print(s.WithTarget(result.skippedText()))
	if !s.HasInput {
		return
	}

	if name := s.node.ExampleName(); name != "" {
		s.print("type ADD: " + name + " A 192.0.2.1, or help")
	} else {
		s.print("type help to list the input lines")
	}
}

// print prints a sentence, unless it is empty.
func (n *Narrator) print(sentence string) {
	if sentence != "" {
		fmt.Fprintln(n.Out, sentence)
	}
}

// ReportStop prints the last line of a node that has stopped cleanly.
func (n *Narrator) ReportStop(id string) {
	n.print("\nnode " + id + " has stopped") // the terminal has echoed ^C without a newline
}
