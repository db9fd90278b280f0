package surroundings_test

import (
	"regexp"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// problem is an entry of `eider cluster health`.
type problem struct {
	Code, Severity, Cause, Next, Subject, Zone string
}

func (p problem) text() string { return p.Cause + "; " + p.Next }

// identity is the same in each poll, unlike the cause, which has times and counts.
func (p problem) identity() string { return p.Code + " " + p.Subject + " " + p.Zone }

func (w *world) health() []problem {
	var status struct{ Problems []problem }
	Must(w.t, eidertest.Until("the node reports the problems", func() bool { return w.node.Get("/eider/v1/cluster", &status) == nil }))
	return status.Problems
}

// names reports whether a problem tells the operator about a fault.
func (w *world) names(p problem, f fault) bool {
	text := p.text()
	isAboutSecondaries := strings.Contains(p.Code, "secondary") || strings.Contains(p.Code, "catalog") || strings.Contains(text, "catalog")

	// Any zone may have notices about its records.
	if p.Severity == "notice" && !isAboutSecondaries {
		return false
	}
	if f.secondary == nil {
		return strings.Contains(text, f.apex) && p.Code != "secondary_behind"
	}
	if f.secondary.isNamedIn(text) {
		return true
	}

	// That one secondary lacks a zone says nothing about the others.
	if p.Code == "secondary_behind" {
		return false
	}
	return strings.Contains(text, f.apex) || (f.secondary.catalog != "" && strings.Contains(p.Cause, f.secondary.catalog))
}

// selectDue returns the problems on which the operator acts: those that name a fault, and warnings
// about zones or secondaries with a command that repairs them. Those with such commands come first.
func (w *world) selectDue(problems []problem, faults []fault) []problem {
	var withRepairs, without []problem
	for _, p := range problems {
		namesFault := slices.ContainsFunc(faults, func(f fault) bool { return w.names(p, f) })
		hasRepair := len(w.repairs(p.Next)) > 0
		isRelevant := p.Severity != "notice" && surroundingsName.MatchString(p.Cause)

		switch {
		case hasRepair && (namesFault || isRelevant):
			withRepairs = append(withRepairs, p)
		case namesFault:
			without = append(without, p)
		}
	}
	return append(withRepairs, without...)
}

var (
	// surroundingsName matches a zone, a catalog or the address of a secondary.
	surroundingsName = regexp.MustCompile(`\w\.test\b|\w\.invalid\b|127\.53\.0\.2\d`)
	quotedCommand    = regexp.MustCompile("`(?:sudo )?(eider [^`]+)`")
	placeholder      = regexp.MustCompile(`\b[A-Z]{4,}\b`)
	// diagnosis matches commands that repair nothing by themselves.
	diagnosis = regexp.MustCompile(`^eider (\S+ (show|list|status|health|check|propagation|delegation|ds)\b|zone refresh \S+$)|--dry-run`)
)

// repairs returns the commands in a text that the operator can paste, and that change something.
// Of `connect` and `disconnect`, it returns the one that fits the operator's intent for the secondary.
func (w *world) repairs(text string) (commands []string) {
	for _, match := range quotedCommand.FindAllStringSubmatch(text, -1) {
		command := match[1]
		s := w.connectedSecondaryIn(command)
		if s != nil {
			command = strings.Replace(command, "connect CLIENT", "connect "+s.product.Name, 1)
		}

		switch {
		case placeholder.MatchString(command), diagnosis.MatchString(command):
		case strings.HasPrefix(command, "eider connect") && s == nil:
		case strings.HasPrefix(command, "eider disconnect") && s != nil:
		default:
			commands = append(commands, command)
		}
	}
	return commands
}

// connectedSecondaryIn returns the connected secondary whose key a command names, or nil.
func (w *world) connectedSecondaryIn(command string) *secondary {
	for _, s := range w.connectedSecondaries() {
		if strings.Contains(command, s.credential) {
			return s
		}
	}
	return nil
}

// followAdvice runs the commands of a problem until it ends. If it has none, the operator does what
// the manual says for its code.
func (w *world) followAdvice(p problem, faults []fault) {
	w.counts.advice++
	w.transcript = ""
	w.script.add("# health: %s: %s", p.Code, p.text())
	defer w.readZones()

	commands := w.repairs(p.Next)
	if len(commands) == 0 {
		w.followManual(p, slices.DeleteFunc(slices.Clone(faults), func(f fault) bool { return !w.names(p, f) }))
		return
	}

	for _, command := range commands {
		w.runAdvised(command)
		if !slices.ContainsFunc(w.health(), func(other problem) bool { return other.identity() == p.identity() }) {
			break
		}
	}

	w.readZones()
	w.releaseAnnounced(nil)
}

func (w *world) runAdvised(command string) {
	if s := w.connectedSecondaryIn(command); s != nil && strings.HasPrefix(command, "eider connect") {
		w.runConnect(s, command)
		return
	}

	if _, ok := w.try("%s", command); ok && strings.Contains(command, "--confirm-removals") {
		w.releaseNonMembers(catalogName.FindString(command))
	}
}

// releaseNonMembers notes that the secondaries of a catalog may lose the zones that it lacks.
func (w *world) releaseNonMembers(catalog string) {
	for _, s := range w.connectedSecondaries() {
		for _, apex := range allZones {
			if s.catalog == catalog && !s.follows(w.zones[apex]) {
				s.release(apex)
			}
		}
	}
}

// followManual does what docs/problems.md says for a problem that names these faults.
func (w *world) followManual(p problem, faults []fault) {
	f := faults[0]
	switch {
	case p.Code == "wrong_ds":
		w.publishDS(f.apex, nil) // followCDS adds the right one
	case p.Code == "transfer_failed":
		w.try("eider zone refresh --force %s", f.apex)
	case f.secondary != nil:
		for _, f := range faults {
			w.overtakeSerial(f)
		}
		w.reconnect(f.secondary)
		if f.secondary.server != nil {
			w.restart(f.secondary)
		}
	}
}

// overtakeSerial gives a zone a later serial if the secondary has got its version from an earlier cluster.
func (w *world) overtakeSerial(f fault) {
	theirs, ours := contentAt(f.address, f.apex), contentAt(w.nodeAddress(), f.apex)
	if isLater := int32(theirs.serial-ours.serial) > 0; theirs.isServed && ours.isServed && isLater {
		w.try("eider record set %s SOA 'ns1.test. hostmaster.%[1]s. %d 3600 900 1209600 1'", f.apex, theirs.serial+1)
	}
}
