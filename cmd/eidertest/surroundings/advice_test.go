package surroundings_test

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/util/testenv"
)

// problem is an entry of `eider cluster health`.
type problem struct {
	Code, Severity, Cause, Next, Subject, Zone string
}

func (p problem) text() string { return p.Cause + "; " + p.Next }

// identity is the same in each poll, unlike the cause, which has times and counts.
func (p problem) identity() string {
	return strings.Join([]string{p.Code, p.Subject, p.Zone, targetWithKey.FindString(p.Cause)}, " ")
}

func (w *world) health() []problem {
	var status struct{ Problems []problem }
	testenv.Until(w.t, "the node reports the problems", func() bool { return w.node.Get("/eider/v1/cluster", &status) == nil })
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

	// Its advice is not for a zone whose primary still accepts changes, and would hide failing transfers.
	if p.Code == "zone_follows_secondary" && w.followsOldPrimary(f.apex) {
		return false
	}

	if f.secondary == nil {
		return strings.Contains(text, f.apex) && p.Code != "secondary_behind"
	}

	namesCatalog := f.secondary.catalog != "" && strings.Contains(p.Cause, f.secondary.catalog)
	namesZone := strings.Contains(text, f.apex) || namesCatalog

	// That one secondary lacks one zone says nothing about other secondaries or other zones.
	if p.Code == "secondary_behind" {
		return f.secondary.isNamedIn(text) && (namesZone || strings.Contains(p.Cause, " and others"))
	}
	return f.secondary.isNamedIn(text) || namesZone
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

	if match := serialAtPrimary.FindStringSubmatch(p.Next); match != nil {
		w.passUsedSerial(strings.TrimSuffix(p.Zone, "."), match[1])
		return
	}

	commands := w.repairs(p.Next)
	if len(commands) == 0 {
		w.followManual(p, slices.DeleteFunc(slices.Clone(faults), func(f fault) bool { return !w.names(p, f) }))
		return
	}

	isSequence := strings.Contains(p.Next, "`, and then `") // otherwise the commands are alternatives
	for _, command := range commands {
		w.runAdvised(command)
		if !isSequence && !slices.ContainsFunc(w.health(), func(other problem) bool { return other.identity() == p.identity() }) {
			break
		}
	}
}

// serialAtPrimary matches the first advice of serial_reused for a secondary zone. Its command is only
// for an operator who has forced transfers on the secondaries instead.
var serialAtPrimary = regexp.MustCompile(`set a serial after (\d+) at its primary`)

func (w *world) passUsedSerial(apex, used string) {
	serial, err := strconv.ParseUint(used, 10, 32)
	require.NoError(w.t, err)

	if !w.followsOldPrimary(apex) { // that server has become a secondary of the zone
		w.must("eider zone set %s primaries=", apex)
	}
	w.setLaterSerial(apex, uint32(serial))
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
	case p.Code == "transfer_failed" && strings.Contains(p.Cause, "under serial") && w.followsOldPrimary(f.apex):
		w.setLaterSerial(f.apex, contentAt(w.nodeAddress(), f.apex).serial)
	case p.Code == "transfer_failed":
		w.try("eider zone refresh --force %s", f.apex)
	case p.Code == "zone_expired" && strings.Contains(p.Next, "eider restore") && w.restored != nil:
		w.try("eider restore --yes --zone %s --overwrite-newer %s", f.apex, w.restored.use())
	case f.secondary != nil && f.secondary.formerKeyIn(p.Cause) != "":
		w.removeTarget(f, f.secondary.formerKeyIn(p.Cause))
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

var targetWithKey = regexp.MustCompile(`[\d.]+%([\w-]+)`)

// formerKeyIn returns the key of a NOTIFY target in a message, if the secondary no longer has that key.
// A restore can bring such a target back.
func (s *secondary) formerKeyIn(text string) string {
	match := targetWithKey.FindStringSubmatch(text)
	if match == nil || match[1] == s.credential {
		return ""
	}
	return match[1]
}

// removeTarget removes a NOTIFY target that is no longer in use.
func (w *world) removeTarget(f fault, key string) {
	if _, ok := w.try("eider disconnect %s", key); ok {
		return
	}

	targets := strings.Split(w.zones[f.apex].settings["notify"], ",")
	targets = slices.DeleteFunc(targets, func(target string) bool { return strings.HasSuffix(target, "%"+key) })
	w.try("eider zone set %s notify=%s", f.apex, strings.Join(targets, ","))
}

// overtakeSerial gives a zone a later serial if the secondary has one that is later than the cluster's.
func (w *world) overtakeSerial(f fault) {
	theirs := contentAt(f.address, f.apex)
	ours := contentAt(w.nodeAddress(), f.apex)
	isLater := theirs.isServed && ours.isServed && int32(theirs.serial-ours.serial) > 0
	if isLater {
		w.setLaterSerial(f.apex, theirs.serial)
	}
}

// setLaterSerial gives a zone the serial after another one, at the server that accepts its changes.
func (w *world) setLaterSerial(apex string, other uint32) {
	soa := soaData(apex, other+1)
	if w.followsOldPrimary(apex) {
		w.update(oldAddress, apex, fmt.Sprintf("update add %s 1 SOA %s", apex, soa))
		return
	}
	w.try("eider record set %s SOA '%s'", apex, soa)
}

// soaData returns the SOA record of zoneText with another serial.
func soaData(apex string, serial uint32) string {
	return fmt.Sprintf("ns1.test. hostmaster.%s. %d 3600 900 1209600 1", apex, serial)
}
