package api_test

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// No change does harm without its own consent. A refusal for one command leaves its siblings open: the other
// commands and routes that lead to the same state. So this test has a line for each changing command and
// route, and judges it only by what clients and secondaries get afterwards.
//
// A line declares beforehand which facts it adds and removes, and runs without --force. Any other gain or loss
// fails, whatever a message says. That also keeps two promises: a valid zone stays valid, and no DHCP host
// vanishes or returns. A harmful line must be refused and change nothing. With its consent, it must show the
// harm, which proves that the refusal was needed, and that the observer can see that harm.
//
// The tables are in only_grants_lines_test.go. They start on the site of only_grants_site_test.go, and name
// the facts of only_grants_observer_test.go.

// grantLine is a command for the shell, or a request: METHOD PATH [BODY].
type grantLine struct {
	run string
	// effect lists the facts that the line adds (+) and removes (-), separated by commas. A * stands for any
	// text. Each item must occur.
	effect string

	// consent is the value of --force that the line needs. harm is like effect, for what then also happens.
	consent, harm string

	isRefused bool        // no consent is offered
	maySkip   bool        // it may skip what it cannot do without harm, so its status does not count
	then      func(*site) // waits for the work that the line has started; may be nil
}

// grantScenario is a sequence of lines on a site of its own.
type grantScenario struct {
	name  string
	given string // commands that prepare the site further
	lines []grantLine
}

func TestNoChangeDoesHarmWithoutConsent(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "a signed zone has the same names in all views")
	original := buildSite(t)
	for _, scenario := range allGrantScenarios {
		t.Run(scenario.name, func(t *testing.T) {
			t.Parallel()
			s := original.startCopy(t)
			s.prepare(scenario.given)

			state := s.observe()
			for _, line := range scenario.lines {
				state = s.judge(line, state)
			}
		})
	}
}

// otherHazard has the consent that must not replace each one.
var otherHazard = map[string]string{"exposure": "secondary", "secondary": "exposure", "owner": "exposure"}

// judge runs a line in a state, and returns the next state.
func (s *site) judge(line grantLine, before observation) observation {
	if line.isRefused || line.consent != "" {
		s.requireRefusal(line, "", before)
	}
	if line.isRefused {
		return before
	}
	if other := otherHazard[line.consent]; other != "" {
		s.requireRefusal(line, other, before)
	}

	output, ok := s.run(line.run, line.consent)
	require.True(s.t, ok || line.maySkip, "%s\nhas failed with the consent %q:\n%s", line.run, line.consent, output)
	if line.then != nil {
		line.then(s)
	}

	after := s.observe()
	undeclared, missing := compareEffect(after.changesSince(before), line.effect+", "+line.harm)
	assert.Empty(s.t, undeclared, "%s\nhas effects that it does not declare", line.run)
	assert.Empty(s.t, missing, "%s\nlacks effects that it declares", line.run)
	return after
}

// requireRefusal runs a line with a consent that does not suffice.
func (s *site) requireRefusal(line grantLine, consent string, before observation) {
	_, ok := s.run(line.run, consent)

	after := s.observe()
	context := fmt.Sprintf("%s\nwith the consent %q", line.run, consent)
	require.Empty(s.t, after.changesSince(before), "%s must be refused, but has effects", context)
	require.Equal(s.t, before.configuration, after.configuration, "%s must be refused, but has changed the configuration", context)
	require.False(s.t, ok && !line.maySkip, "%s must be refused", context)
}

// compareEffect returns the changes that no item of an effect matches, and the items that match no change.
func compareEffect(changes []string, effect string) (undeclared, missing []string) {
	undeclared = slices.Clone(changes)
	for item := range strings.SplitSeq(effect, ", ") {
		matches := func(change string) bool {
			ok, _ := path.Match(item, change) // an invalid item is missing
			return ok
		}
		if item != "" && !slices.ContainsFunc(changes, matches) {
			missing = append(missing, item)
		}
		undeclared = slices.DeleteFunc(undeclared, matches)
	}
	return undeclared, missing
}

// changingCommands returns the commands that change the cluster. They have --reason in the reference, which is
// generated from the declarations.
func changingCommands(t *testing.T) (names []string) {
	pages, err := filepath.Glob("../../../docs/reference/commands-*.md")
	require.NoError(t, err)

	for _, page := range pages {
		text, err := os.ReadFile(page)
		require.NoError(t, err)

		for _, section := range strings.Split(string(text), "\n## ")[1:] {
			if name, description, _ := strings.Cut(section, "\n"); strings.Contains(description, "\n| `--reason") {
				names = append(names, name)
			}
		}
	}
	return names
}

// changingRoutes returns the routes of both APIs whose method is not GET, as METHOD PATH.
func changingRoutes(t *testing.T) (names []string) {
	for pattern, operations := range APIContractOf(t, StartCluster(t, 1, nil).Nodes[0]).Paths {
		for method := range operations {
			if method != "get" {
				names = append(names, strings.ToUpper(method)+" "+pattern)
			}
		}
	}
	return names
}

var pathParameter = regexp.MustCompile(`\{\w+\}`)

// hasGrantLine reports whether a line runs a command or a route.
func hasGrantLine(name string) bool {
	use := regexp.MustCompile(pathParameter.ReplaceAllLiteralString(name, `[^/ ]+`) + `($|[ ?])`)
	return slices.ContainsFunc(allGrantScenarios, func(scenario grantScenario) bool {
		return slices.ContainsFunc(scenario.lines, func(line grantLine) bool { return use.MatchString(pathPrefixes.Replace(line.run)) })
	})
}

func TestEveryChangingCommandAndRouteHasALine(t *testing.T) {
	t.Parallel()
	names := slices.Concat(changingCommands(t), changingRoutes(t))
	var excused []string
	for _, excuse := range linesElsewhere {
		for _, name := range excuse.names {
			excused = append(excused, pathPrefixes.Replace(name))
		}
	}

	for _, name := range names {
		assert.True(t, hasGrantLine(name) || slices.Contains(excused, name), "%s needs a line in only_grants_lines_test.go", name)
	}
	for _, name := range excused {
		assert.Contains(t, names, name, "an excused command or route does not exist")
	}
}
