package surroundings_test

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
)

// secondary is a server that the operator can connect. The old primary is one, too.
type secondary struct {
	name    string // also its directory
	product *otherservers.Make
	address string
	server  *otherservers.Server // nil until it is connected; the old primary always runs

	ownZones   []string // those of which it is the primary
	reloadedIn int      // the last step in which it has reloaded its configuration

	connection        // empty while it is not connected
	catalog    string // the catalog in its configuration, if any

	held     map[string]bool // the zones that it has been seen to serve
	released map[string]bool // the zones that a step has declared it may lose
}

// connection is what `eider connect` gives a secondary.
type connection struct {
	selection  string // forAllZones, forEdgeCatalog, or a zone
	credential string
}

const (
	forAllZones    = "--all-zones"
	forEdgeCatalog = "--catalog " + edgeCatalog
)

func (s *secondary) isConnected() bool { return s.selection != "" }

// isNamedIn reports whether a message has the address or the key of the secondary.
func (s *secondary) isNamedIn(text string) bool {
	return strings.Contains(text, s.address) || (s.isConnected() && strings.Contains(text, s.credential))
}

// follows reports whether a zone is a member of the secondary's catalog.
func (s *secondary) follows(z zone) bool { return s.catalog != "" && z.catalog() == s.catalog }

func (w *world) secondaries() []*secondary { return []*secondary{w.knot, w.bind, w.edge, w.old} }

func (w *world) connectedSecondaries() []*secondary {
	return slices.DeleteFunc(w.secondaries(), func(s *secondary) bool { return !s.isConnected() })
}

func (w *world) stopSecondaries() {
	for _, s := range w.secondaries() {
		if s.server == nil {
			continue
		}

		s.server.Stop()
		if w.t.Failed() {
			w.t.Logf("end of the log of %s:\n%s", s.name, Tail(s.server.Log(), 3000))
		}
	}
}

// startOldPrimary starts BIND as it is before a migration: it notifies the nodes, and Knot DNS,
// which has been its secondary without a key.
func (w *world) startOldPrimary() {
	w.must("mkdir old")
	for _, apex := range oldZones {
		w.writeFile("old/"+apex, zoneText(apex, 1))
	}
	w.writeFile("old/eider.conf", w.old.zoneStatements(""))

	nodes := strings.Join(nodeAddresses, "; ")
	options := fmt.Sprintf("  allow-transfer { %s; 127.0.0.1; };\n  also-notify { %[1]s; %s; };\n  notify-delay 0;\n", nodes, knotAddress)
	w.startSecondary(w.old, options)
}

// zoneStatements returns the configuration of the zones of which BIND is the primary.
func (s *secondary) zoneStatements(options string) (text string) {
	for _, apex := range s.ownZones {
		text += fmt.Sprintf("zone %q { type primary; file %[1]q; allow-update { 127.0.0.1; }; %s};\n", apex, options)
	}
	return text
}

// startSecondary starts a server whose configuration includes its file eider.conf.
func (w *world) startSecondary(s *secondary, options string) {
	included := w.path(s.name + "/eider.conf")
	setup := otherservers.Setup{Addr: s.address, Config: fmt.Sprintf("include: %q\n", included)}
	if s.product == otherservers.BIND {
		setup.Config = fmt.Sprintf("include %q;\n", included)
		setup.Options = fmt.Sprintf("  notify explicit;\n  notify-source %s;\n  transfer-source %[1]s;\n%s", s.address, options)
	}
	s.server = w.startServer(s.name, s.product, setup)
}

// connect connects a secondary for the first time, or again.
func (w *world) connect(s *secondary, selection string) {
	if selection != s.selection {
		words := strings.NewReplacer("--", "", " ", "-", ".", "-")
		s.connection = connection{selection: selection, credential: s.name + "-" + words.Replace(selection)}
		s.held = map[string]bool{}
		s.released = map[string]bool{}
	}

	w.readZones()
	if selection == forEdgeCatalog {
		w.createEdgeCatalog()
	}
	w.runConnect(s, fmt.Sprintf("eider connect %s %s --address %s --credential %s", s.product.Name, selection, s.address, s.credential))
}

func (w *world) createEdgeCatalog() {
	if !w.hasZone(edgeCatalog) {
		w.must("eider zone create %s --ns invalid catalog=producer", edgeCatalog)
		w.readZones()
	}
}

// reconnect connects a secondary again that the cluster does not know any more. If its only zone is
// gone, too, the secondary is retired.
func (w *world) reconnect(s *secondary) {
	w.readZones()
	if slices.Contains(allZones, s.selection) && !w.hasZone(s.selection) {
		w.retire(s)
		return
	}
	w.connect(s, s.selection)
}

var catalogName = regexp.MustCompile(`[\w-]+\.invalid`)

// runConnect runs a command `eider connect`, and gives its text to the secondary.
func (w *world) runConnect(s *secondary, command string) {
	previousText := ""
	if s.server == nil {
		w.must("mkdir -p %s", s.name)
	} else if s.product == otherservers.Knot {
		previousText = w.readFile(s.name + "/text")
	}

	notices, _ := w.run(fmt.Sprintf("%s >%s/text", command, s.name), false)
	text := w.readFile(s.name + "/text")
	s.catalog = catalogName.FindString(text)

	// The secondary can still get a zone that is moving to another catalog, and then deletes it.
	for apex, z := range w.zones {
		if z.catalog() != "" && !s.follows(z) {
			s.release(apex)
		}
	}

	switch {
	case s.product == otherservers.Knot && text == previousText:
		// After a repair, it transfers its catalog at once. A reload during that transfer can make
		// Knot DNS 3.2 crash, or fail the queries for its other zones.
		return
	case s == w.old:
		w.configureOldPrimary(text, notices)
	case s.product == otherservers.BIND:
		w.must("cp %[1]s/text %[1]s/eider.conf", s.name)
	default:
		// On a host of its own, Knot DNS would need neither a directory nor a source address.
		w.must(`sed -e "s#^    dnssec-signing:#    storage: $PWD/%[1]s\n&#" -e 's#^    address: .*@53$#&\n    via: %[2]s#' `+
			`%[1]s/text >%[1]s/eider.conf`, s.name, s.address)
	}

	if s.server == nil {
		w.startSecondary(s, "")
		return
	}
	w.reload(s)
}

// reload lets a secondary read its configuration again.
func (w *world) reload(s *secondary) {
	w.restartIfCrashed(s)
	s.reloadedIn = w.counts.steps

	// If an earlier reload has just crashed it, the next poll starts it with the new configuration.
	if err := s.server.Signal(syscall.SIGHUP); !errors.Is(err, os.ErrProcessDone) {
		require.NoError(w.t, err)
	}
	w.script.add("signal HUP %s", s.name)
}

// restartIfCrashed does what a service manager does. Knot DNS 3.2 can crash if it reloads its
// configuration while it applies a new version of a catalog. Any other exit fails the test, since the
// cluster may have caused it.
func (w *world) restartIfCrashed(s *secondary) {
	select {
	case <-s.server.Ended():
	default:
		return
	}

	if s.product != otherservers.Knot || s.reloadedIn != w.counts.steps {
		w.fail(s.name+" has exited", s.server.LogTail())
	}

	w.t.Logf("step %d: %s has crashed after a reload, and is restarted; end of its log:\n%s",
		w.counts.steps, s.name, Tail(s.server.Log(), 1000))
	w.script.add("# %s has crashed after the reload", s.name)
	s.reloadedIn = 0
	w.restart(s)
}

var bindComment = regexp.MustCompile(`(?m)#.*$`)

// configureOldPrimary puts the text of `connect` in place of the zones that the cluster has taken
// over, and moves the others into its view, as the manual says.
func (w *world) configureOldPrimary(text, notices string) {
	w.readZones()
	w.old.ownZones = slices.DeleteFunc(slices.Clone(w.old.ownZones), func(apex string) bool {
		return w.old.follows(w.zones[apex]) && !w.zones[apex].isSecondary()
	})

	options := ""
	if instructions := notices + strings.Join(bindComment.FindAllString(text, -1), "\n"); strings.Contains(instructions, "allow-transfer") {
		options = fmt.Sprintf("allow-transfer { %s; 127.0.0.1; }; ", strings.Join(nodeAddresses, "; "))
	}
	w.must("{ sed '$d' old/text; %s; } >old/eider.conf", printCommand(w.old.zoneStatements(options)+"};\n", w.cluster.Dir))
}

// restart restarts a secondary, which then checks its zones.
func (w *world) restart(s *secondary) {
	s.server.Stop()
	require.NoError(w.t, s.server.Restart())
	require.NoError(w.t, s.server.Await())

	w.script.add("stop TERM %s", s.name)
	w.recordStart(s.name, s.product)
}

// retire stops a secondary, and deletes its files.
func (w *world) retire(s *secondary) {
	s.server.Stop()
	w.script.add("stop TERM %s", s.name)
	w.must("rm -r %s", s.name)

	*s = secondary{name: s.name, product: s.product, address: s.address}
}
