package simulation

import (
	"regexp"
	"runtime"
	"strings"
	"testing/synctest"
	"time"
)

var (
	sourceLine = regexp.MustCompile(`(?m)^\t\S+`)
	// servesConnection matches the stacks whose number depends on the pools of connections.
	servesConnection = regexp.MustCompile(`memnet\.\(\*conn\)|peerconn\.writeFrames`)
)

// checkGoroutines finds goroutines that accumulate while nodes run, even if they exit with the node.
// In an idle cluster, at most one for each member keeps waiting at the same place.
func (s *simulation) checkGoroutines() {
	before := stacksByID()
	s.wait(15 * time.Second)
	counts := map[string]int{}
	for id, stack := range stacksByID() {
		if before[id] == "" || servesConnection.MatchString(stack) {
			continue
		}
		place := strings.Join(sourceLine.FindAllString(stack, -1), "\n")
		counts[place]++
		if counts[place] > len(s.members()) {
			s.t.Fatalf("more goroutines than nodes wait here:\n%s", stack)
		}
	}
}

func stacksByID() map[string]string {
	synctest.Wait()
	all := make([]byte, 8<<20)
	stacks := map[string]string{}
	for stack := range strings.SplitSeq(string(all[:runtime.Stack(all, true)]), "\n\n") {
		id, _, _ := strings.Cut(stack, " [")
		stacks[id] = stack
	}
	return stacks
}
