// Package modeltest applies random steps to a cluster and to package model, and compares their
// records, attributes and responses after each step.
//
// A run consists of episodes. Each has a new cluster and a seed that determines its steps.
package modeltest

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/modeltest/model"
	"github.com/eider-dns/eider/store/util/testenv"
)

var (
	stepsFlag    = flag.Int("model.steps", 0, "number of steps of the model test (default: a short run)")
	seedFlag     = flag.Uint64("model.seed", testenv.Seed(1), "seed of the first episode of the model test")
	parallelFlag = flag.Int("model.parallel", 4, "number of episodes of the model test that run at the same time")
)

// episodeSteps is the number of steps of an episode.
const episodeSteps = 250

// Driver runs the nodes and commands of one cluster.
type Driver interface {
	Start(n *eidertest.Node) error
	Stop(n *eidertest.Node)
	Run(args ...string) (output string, status int)
}

// Options describe the clusters of a run.
type Options struct {
	Steps  int // without the flag -model.steps
	Nodes  int
	Dir    string // for the data directories
	Driver func(*eidertest.Cluster) Driver
}

// Run runs episodes until they have the requested number of steps, or one of them fails.
func Run(t *testing.T, o Options) {
	var (
		mu      sync.Mutex
		left    = cmp.Or(*stepsFlag, o.Steps)
		seed    = *seedFlag
		counts  = map[string]int{}
		workers sync.WaitGroup
	)

	// next accounts for the previous episode of a worker, and returns the next one or nil.
	next := func(previous *episode) *episode {
		mu.Lock()
		defer mu.Unlock()
		if previous != nil {
			left += episodeSteps - previous.steps
			for kind, n := range previous.counts {
				counts[kind] += n
			}
		}
		if left <= 0 || t.Failed() {
			return nil
		}
		left -= episodeSteps
		seed++
		return newEpisode(seed - 1)
	}

	for range *parallelFlag {
		workers.Go(func() {
			for e := next(nil); e != nil; e = next(e) {
				switch end := e.run(o); {
				case end == nil:
				case end.inconclusive:
					t.Logf("seed %d ended after %d steps: %s", e.seed, e.steps, end.text)
				default:
					t.Errorf("seed %d, step %d: %s\n%s", e.seed, e.steps+1, end.text, e.trace(end.text))
				}
			}
		})
	}
	workers.Wait()

	var summary []string
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		summary = append(summary, fmt.Sprintf("%s %d", kind, counts[kind]))
	}
	t.Logf("%d steps in %d episodes: %s", cmp.Or(*stepsFlag, o.Steps)-left, seed-*seedFlag, strings.Join(summary, ", "))
}

// episode is a cluster, and the state that it must have.
type episode struct {
	*cluster
	seed   uint64
	random *rand.Rand
	steps  int
	counts map[string]int // of steps and outcomes by kind
	log    []string       // one line for each step

	zones    map[string]model.Zone // by apex
	deleted  map[string]model.Zone
	isSigned bool
	targets  map[string]model.Host // of the automatic PTR records, by name; nil if any valid one may be current

	changes  []change                      // the history, oldest first
	undos    []undoEntry                   // oldest first
	periods  []period                      // oldest first
	versions map[string]map[int]model.Zone // by apex and serial
	serials  map[string]int
	pending  *change               // waits for confirmation
	dumps    map[string]dump       // by apex
	backup   map[string]model.Zone // by apex
	restored bool                  // a grace period may be running, so no lease ends

	clock
}

// change is an entry of the history.
type change struct {
	model.Change
	number int
	apex   string
	writer writer
}

// undoEntry is an undo in the history. Its fields are numbers of changes.
type undoEntry struct {
	number    int // 0 if it is not in episode.changes
	of, after int // the change that it undoes, and the last one before it
	isPartial bool
}

func newEpisode(seed uint64) *episode {
	return &episode{
		seed: seed, random: rand.New(rand.NewPCG(seed, 0)), counts: map[string]int{},
		zones: map[string]model.Zone{}, deleted: map[string]model.Zone{}, dumps: map[string]dump{},
		versions: map[string]map[int]model.Zone{}, serials: map[string]int{},
		clock: clock{start: time.Now()},
	}
}

// earlyEnd is the panic value that ends an episode.
type earlyEnd struct {
	text         string
	inconclusive bool // the host was too slow for the model to know the state
}

func failf(format string, a ...any) { panic(&earlyEnd{text: fmt.Sprintf(format, a...)}) }

func must(err error) {
	if err != nil {
		failf("%v", err)
	}
}

// run runs the episode, and returns nil if it has passed all its steps.
func (e *episode) run(o Options) (end *earlyEnd) {
	defer func() {
		switch v := recover().(type) {
		case nil:
		case *earlyEnd:
			end = v
			if e.isOvertaken() {
				end = &earlyEnd{"a deadline passed during other steps", true}
			}
		default:
			panic(v)
		}
	}()

	dir, err := os.MkdirTemp(o.Dir, "model")
	must(err)
	defer os.RemoveAll(dir)
	e.cluster = newCluster(o, dir)
	defer e.close()

	e.setUp()
	for _, apex := range apexes {
		e.zones[apex] = model.NewZone()
		e.versions[apex] = map[int]model.Zone{}
	}

	e.compare()
	for e.steps < episodeSteps {
		if slices.Contains(periodSteps, episodeSteps-e.steps) {
			e.startPeriod()
		}
		e.step()
	}

	e.verifySignatures()
	for e.node = range e.Nodes {
		e.compare()
	}

	e.compareJournalReadings()
	e.undoPeriods()
	e.waitForRest()
	e.compareJournalReadings()
	return nil
}

// trace returns the last step, and the earlier ones that changed a name in the failure, or
// any name if it has none.
func (e *episode) trace(failure string) string {
	var names, lines []string
	for _, apex := range apexes {
		for _, name := range namesOf(apex) {
			if strings.Contains(failure, " "+name) {
				names = append(names, " "+name+" ")
			}
		}
	}
	isUnrelated := func(line string) bool {
		return len(names) > 0 && !slices.ContainsFunc(names, func(name string) bool { return strings.Contains(line, name) })
	}
	for i, entry := range e.log {
		step := strings.Split(entry, "\n")
		if i == len(e.log)-1 {
			lines = append(lines, step...)
		} else if changed := slices.DeleteFunc(step[1:], isUnrelated); len(changed) > 0 {
			lines = append(append(lines, step[0]), changed...)
		}
	}
	return strings.Join(lines, "\n")
}
