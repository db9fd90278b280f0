package narration

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/store/util/phrase"
)

// maxNamedZones is the number of loaded zones that are named; the rest is only counted.
const maxNamedZones = 3

// Import is the result of importing the zone files of -z. The log reports files with problems.
type Import struct {
	named  []string // the first loaded zones
	loaded int

	Skipped     int    // the number of files whose zones existed
	SkippedFile string // one of them
	Compare     string // the command that compares them with their zones
}

// AddLoaded adds a zone that was loaded.
func (im *Import) AddLoaded(zone string, records int) {
	im.loaded++
	if len(im.named) < maxNamedZones {
		im.named = append(im.named, fmt.Sprintf("%s (%d %s)", zone, records, byNumber(records, "record", "records")))
	}
}

func (im *Import) loadedText() string {
	if im.loaded == 0 {
		return ""
	}
	return "loaded " + strings.Join(im.named, ", ") + phrase.AndMore(" ", im.loaded-len(im.named))
}

func (im *Import) skippedText() string {
	switch im.Skipped {
	case 0:
		return ""
	case 1:
		return im.SkippedFile + " is not imported again, since its zone was already created; to compare them: " + im.Compare
	}
	return fmt.Sprintf("%d zone files are not imported again; to compare one with its zone: %s", im.Skipped, im.Compare)
}

func addressText(id string, addrs []string) string {
	if len(addrs) == 0 {
		return "node " + id + " has started, and answers no queries"
	}
	return "node " + id + " answers at " + enumerate(addrs)
}

// waitingText explains why a node that has started is not ready.
func (s *situation) waitingText() string {
	switch {
	case s.obstacle != "":
		return "not ready: " + s.obstacle
	case s.needed == 0:
		return "waiting for the election of a leader"
	case len(s.unadmitted) > 0, len(s.missing) == 0:
		return "not ready: " + s.admissionText()
	}
	return "waiting for " + s.neededText()
}

// neededText names the nodes that would complete a majority. There must be missing ones.
func (s *situation) neededText() string {
	if s.needed >= len(s.missing) {
		return nodesText(s.missing)
	}
	return numberWord(s.needed) + " of the " + nodesText(s.missing)
}

// admissionText explains why running nodes do not complete a majority.
func (s *situation) admissionText() string {
	cause := eventText(s.unadmitted,
		"is running, but cannot vote until a leader has admitted it", "are running, but cannot vote until a leader has admitted them")
	if s.needed > len(s.missing) {
		return clauses(cause, "too few nodes can vote, see `eider cluster health`")
	}
	return clauses(cause, "start "+s.neededText())
}

func (s *situation) readyText() string {
	if len(s.members) == 1 {
		return "ready: this is the only node"
	}
	return fmt.Sprintf("ready: %s nodes %s up, node %s leads", s.count(), byNumber(len(s.up), "is", "are"), s.leader)
}

// changeSince returns the sentence about the differences from an earlier situation, or "".
func (s *situation) changeSince(before *situation, answersQueries bool) string {
	left := without(before.members, s.members)
	down := without(without(before.up, s.up), left)
	events := clauses(
		eventText(without(s.up, before.up), "is up", "are up"),
		eventText(down, "is down", "are down"),
		eventText(left, "has left the cluster", "have left the cluster"))

	state := fmt.Sprintf("%s %s up, node %s leads", s.count(), byNumber(len(s.up), "is", "are"), s.leader)
	switch {
	case !s.works():
		state = s.outageText(answersQueries)
		if events == "" && !before.works() && state == before.outageText(answersQueries) {
			return ""
		}
	case !before.works():
		state += "; changes work again"
	case len(down) > 0:
		state += "; changes still work"
	case s.leader != before.leader:
	case events == "":
		return ""
	default:
		state = s.count()
	}

	if events == "" || s.obstacle != "" {
		return state
	}
	return events + ": " + state
}

// outageText describes a situation that does not work.
func (s *situation) outageText(answersQueries bool) string {
	if s.obstacle != "" {
		return s.waitingText()
	}

	cause := "no majority"
	if s.needed == 0 {
		cause = "a majority is up, but has no leader"
	}

	effect := "queries still work, changes do not"
	if !answersQueries {
		effect = "changes do not work"
	}

	if s.needed > 0 && len(s.unadmitted) > 0 {
		return clauses(cause, effect, s.admissionText())
	}
	return clauses(cause, effect)
}

// warningsSince returns a sentence for each node whose handshakes have begun to fail.
func (s *situation) warningsSince(before *situation) (warnings []string) {
	for _, id := range s.members {
		if s.rejections[id] != "" && before.rejections[id] == "" {
			warnings = append(warnings, "warning: cannot connect to node "+id+": "+s.rejections[id])
		}
	}
	return warnings
}

func (s *situation) count() string { return fmt.Sprintf("%d of %d", len(s.up), len(s.members)) }

// eventText returns a clause such as "nodes 1 and 2 are up", or "" without nodes.
func eventText(ids []string, singular, plural string) string {
	if len(ids) == 0 {
		return ""
	}
	return nodesText(ids) + " " + byNumber(len(ids), singular, plural)
}

func nodesText(ids []string) string { return byNumber(len(ids), "node ", "nodes ") + enumerate(ids) }

// enumerate joins at least one item, as in "1, 2 and 3".
func enumerate(items []string) string {
	last := len(items) - 1
	if last == 0 {
		return items[0]
	}
	return strings.Join(items[:last], ", ") + " and " + items[last]
}

// numberWord spells small numbers, which could be taken for node IDs.
func numberWord(n int) string {
	words := []string{"none", "one", "two", "three", "four"}
	if n < len(words) {
		return words[n]
	}
	return strconv.Itoa(n)
}

func byNumber(n int, singular, plural string) string {
	if n == 1 {
		return singular
	}
	return plural
}

// clauses joins the parts that are not empty.
func clauses(parts ...string) string { return strings.Join(without(parts, []string{""}), "; ") }

func without(items, excluded []string) []string {
	return slices.DeleteFunc(slices.Clone(items), func(item string) bool { return slices.Contains(excluded, item) })
}
