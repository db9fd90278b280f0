package main

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// This file measures tasks (everyday_tasks.go) on sites (everyday_sites.go). In a turn, a site does
// a task once. Its cost is the CPU time of the client, and that of the server until it is idle again.

const everydayName = "everyday"

// Quantities of a task.
const (
	cpuMilliseconds = "CPU ms"
	growthQuantity  = "growth"
)

const (
	// A task has between minTurns and maxTurns turns in a round, depending on its duration.
	minTurns, maxTurns = 2, 30
	// taskIdleWindow is the time without work after which a server has finished a task.
	taskIdleWindow = 10 * time.Millisecond
)

var (
	everydayPeers = []string{"knot", "bind", "nsd", "powerdns"}
	// everydayPrograms has one program of each package that the servers do not depend on.
	everydayPrograms = [][2]string{
		{"kdig", "knot-dnsutils"}, {"kzonecheck", "knot-dnssecutils"}, {"dig", "bind9-dnsutils"}, {"sqlite3", "sqlite3"},
	}
)

// workload returns the name by which -workloads selects the task.
func (t task) workload() string {
	name, _, _ := strings.Cut(t.name, "/")
	return name
}

func workloadsOf(tasks []task) (names []string) {
	for _, t := range tasks {
		names = append(names, t.workload())
	}
	return slices.Compact(names)
}

// everydayBench compares everyday work with that of other servers, and updates the page of -chart.
func everydayBench(s *session) error {
	if !s.hasPrograms(everydayName, everydayPrograms) {
		return nil
	}
	result := s.newSummary()

	own := s.forPart(summaryPart{workloads: s.workloads, servers: s.servers, eachFactor: 0.5, halfRounds: true})
	if err := own.compareTasks(everydayTasks, s.eiderAnd(everydayPeers...)); err != nil {
		return err
	}

	for _, binary := range s.eiderNames() {
		rows := everydayRows(s.figures(), binary)
		slices.SortFunc(rows, func(a, b everydayRow) int { return cmp.Compare(b.ratio, a.ratio) })
		s.print(binary+", worst ratio first", "\n\n"+everydayTable(rows))
	}
	return s.publish(result)
}

// compareTasks measures those of the tasks that -workloads selects.
func (s *session) compareTasks(tasks []task, servers []string) error {
	wanted, err := parseSelection(s.workloads, workloadsOf(tasks), "workload")
	if err != nil {
		return err
	}
	tasks = slices.DeleteFunc(slices.Clone(tasks), func(t task) bool { return !slices.Contains(wanted, t.workload()) })

	return s.compare(servers, func(r *round) (err error) {
		sites := map[*siteData][]*site{}
		for _, t := range tasks {
			if sites[t.data] == nil {
				if sites[t.data], err = r.startSites(t.data); err != nil {
					return err
				}
			}
		}
		r.settle()

		for _, t := range tasks {
			if err := r.measureTask(t, sites[t.data]); err != nil {
				return fmt.Errorf("%s: %w", t.name, err)
			}
		}
		return nil
	})
}

// startSites starts each server with the data. If that has a size, a site of Eider is followed by one
// with a tenth of it.
func (r *round) startSites(data *siteData) (sites []*site, err error) {
	for _, server := range r.order {
		sizes := []int{r.scaled(data.size)}
		if isEider(server) && sizes[0] >= growthFactor {
			sizes = append(sizes, sizes[0]/growthFactor)
		}

		for _, size := range sizes {
			s, err := r.startSite(server, data, size)
			if err != nil {
				return nil, fmt.Errorf("start %s with the zones %q: %w", server, data.name, err)
			}
			sites = append(sites, s)
		}
	}
	return sites, nil
}

// wayOf returns the command or request for a site, or "" if its server has none.
func (t task) wayOf(s *site) string {
	if isEider(s.server) {
		return t.ways["eider"]
	}
	return t.ways[s.server]
}

// measureTask lets the sites take turns, and records the mean costs. A median would omit the turns
// that include a garbage collection.
func (r *round) measureTask(t task, sites []*site) error {
	sites = slices.DeleteFunc(slices.Clone(sites), func(s *site) bool { return t.wayOf(s) == "" })
	if t.setUp != nil {
		for _, s := range sites {
			if err := t.setUp(s); err != nil {
				return fmt.Errorf("%s: %w", s.server, err)
			}
		}
	}

	servers := make([]time.Duration, len(sites))
	clients := make([]time.Duration, len(sites))
	turns := 0
	for begin := time.Now(); t.needsTurn(turns, time.Since(begin) < r.each); turns++ {
		for i, s := range sites {
			server, client, err := s.takeTurn(t, turns)
			if err != nil {
				return fmt.Errorf("%s: %w", s.server, err)
			}
			servers[i] += server
			clients[i] += client
		}
	}

	fullSize := map[string]float64{}
	for i, s := range sites {
		mean := microsPer(servers[i]+clients[i], turns) / 1000
		if full, isTenth := fullSize[s.server]; isTenth {
			r.record(s.server, t.subject(), growthQuantity, full/mean)
			r.record(s.server, t.subject(), "server's CPU ms at a tenth", microsPer(servers[i], turns)/1000)
			continue
		}
		fullSize[s.server] = mean
		r.record(s.server, t.subject(), cpuMilliseconds, mean)
		r.record(s.server, t.subject(), "server's CPU ms", microsPer(servers[i], turns)/1000)
	}
	return nil
}

// subject differs from those of other benchmarks, which also sign and replace zones.
func (t task) subject() string { return "task " + t.name }

func (t task) needsTurn(taken int, hasTime bool) bool {
	if t.isOnce {
		return taken == 0
	}
	return taken < minTurns || (hasTime && taken < maxTurns)
}

// takeTurn does a task once, and returns the CPU times.
func (s *site) takeTurn(t task, turn int) (server, client time.Duration, err error) {
	s.turn = turn + 1 // s0.test has been queried, and PowerDNS caches that it is unsigned
	s.serial++
	if t.prepare != nil {
		if err := t.prepare(s); err != nil {
			return 0, 0, err
		}
	}

	before, err := timeUntilIdleFor(taskIdleWindow, s.pids)
	if err != nil {
		return 0, 0, err
	}
	output, client, err := s.run(t.wayOf(s))
	if err != nil {
		return 0, 0, err
	}
	if t.await != nil {
		if err := t.await(s); err != nil {
			return 0, 0, err
		}
	}

	// The query that verifies a change does not count. Some servers apply the change in the background.
	for begin := time.Now(); ; {
		after, err := timeUntilIdleFor(taskIdleWindow, s.pids)
		if err == nil && t.verify != nil {
			err = t.verify(s, output)
		}
		if !errors.Is(err, errNotServed) || time.Since(begin) > eidertest.Patience {
			return after - before, client, err
		}
	}
}

// expand replaces the variables in a way. $NEW is a label that no other turn has.
func (s *site) expand(text string) string {
	values := map[string]string{
		"PORT": strconv.Itoa(s.port), "DATA": s.data, "TURN": strconv.Itoa(s.turn), "NEW": fmt.Sprint("n", s.serial),
		"SINCE": s.since.UTC().Format(time.RFC3339),
	}
	return os.Expand(text, func(name string) string { return values[name] })
}

// run runs "COMMAND", "COMMAND <<< INPUT LINE; INPUT LINE" or "METHOD /PATH BODY". It returns the
// output, and the CPU time of the client.
func (s *site) run(way string) (output []byte, cpu time.Duration, err error) {
	way = s.expand(way)
	if method, rest, isHTTP := strings.Cut(way, " /"); isHTTP && method == strings.ToUpper(method) {
		path, body, _ := strings.Cut(rest, " ")
		return s.request(method, "/"+path, body)
	}

	line, input, _ := strings.Cut(way, "<<< ")
	args := strings.Fields(line)
	env := append(os.Environ(), "HOME="+s.dir) // knotc saves its input there
	if args[0] == "eider" {
		args[0] = s.cluster.Bin
		env = append(env, "EIDER_SOCKET="+s.cluster.Nodes[0].Socket)
	}

	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = s.dir
	cmd.Env = env
	cmd.Stdin = strings.NewReader(strings.ReplaceAll(input, "; ", "\n") + "\n")
	return runCommand(cmd)
}

func (s *site) runAll(ways ...string) error {
	for _, way := range ways {
		if _, _, err := s.run(way); err != nil {
			return err
		}
	}
	return nil
}

// request sends an HTTP request on a new connection. It uses one thread, whose CPU time is that of the
// client. curl would need more time to start than most requests take.
func (s *site) request(method, path, body string) (output []byte, cpu time.Duration, err error) {
	request, err := http.NewRequest(method, "http://"+s.api+path, strings.NewReader(body))
	if err != nil {
		return nil, 0, err
	}
	request.Header.Set("X-API-Key", s.key)

	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	before, errBefore := readClock(unix.CLOCK_THREAD_CPUTIME_ID)
	output, err = exchangeHTTP(request)
	after, errAfter := readClock(unix.CLOCK_THREAD_CPUTIME_ID)
	return output, after - before, errors.Join(errBefore, err, errAfter)
}

func exchangeHTTP(request *http.Request) ([]byte, error) {
	conn, err := net.Dial("tcp", request.Host)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if err := request.Write(conn); err != nil {
		return nil, err
	}

	response, err := http.ReadResponse(bufio.NewReader(conn), request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()

	body, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		return nil, fmt.Errorf("%s %s: %s: %s", request.Method, request.URL, response.Status, body)
	}
	return body, err
}

// verifier checks that a site has done the work, so that a failure cannot appear cheap.
type verifier func(s *site, output []byte) error

var errNotServed = errors.New("the change is not served")

// prints expects a text at least count times.
func prints(text string, count int) verifier {
	return func(_ *site, output []byte) error {
		if found := bytes.Count(output, []byte(text)); found < count {
			return fmt.Errorf("the output has %q %d times instead of %d:\n%.500s", text, found, count, output)
		}
		return nil
	}
}

// printsEach expects a text for each record or zone.
func printsEach(text string) verifier {
	return func(s *site, output []byte) error { return prints(text, s.size)(s, output) }
}

// transfersAll expects kdig to count the hosts, four other records, and the final SOA record.
func transfersAll(s *site, output []byte) error {
	return prints(fmt.Sprintf(" %d records", s.size+5), 1)(s, output)
}

// savesAll expects a backup that has room for the scrambled names, even if it is compressed.
func savesAll(s *site, _ []byte) error {
	const minBytesPerRecord = 3

	mb, err := sizeOfFiles(filepath.Join(s.dir, s.expand("$NEW")))
	if err == nil && mb*(1<<20) < float64(minBytesPerRecord*s.size) {
		return fmt.Errorf("the backup has only %.3f MB", mb)
	}
	return err
}

// serves expects records in the answer to a query.
func serves(name string, qtype uint16) verifier {
	return func(s *site, output []byte) error {
		if !hasAnswer(s.port, s.expand(name), qtype) {
			return fmt.Errorf("%s: %w\n%.500s", s.expand(name), errNotServed, output)
		}
		return nil
	}
}
