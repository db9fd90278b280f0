package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"time"
)

// dnsperf options. More than 120 outstanding queries overflow the default socket buffers.
const (
	outstanding = "120"
	udpClients  = "4"
)

// tcpClients is the number of concurrent connections. Knot has a listen queue of ten. If it
// overflows, the client stalls for a second, and the server appears slow.
const tcpClients = 8

// loadResult holds the statistics of a load generator.
type loadResult struct {
	sent, completed, lost int
	rcodes                map[string]int
	perSecond             float64
	latency               time.Duration // average
}

// load sends the queries in file for d, as fast as the server responds.
func (q *querySession) load(w *workload, port int, file string, d time.Duration) (loadResult, error) {
	if w.transport == "tcp-each" {
		return q.connections(port, file, d)
	}
	return q.dnsperf(w, port, file, d)
}

func (q *querySession) dnsperf(w *workload, port int, file string, d time.Duration) (loadResult, error) {
	args := []string{
		"dnsperf", "-s", "127.0.0.1", "-p", strconv.Itoa(port), "-d", file, "-q", outstanding, "-T", "1",
		"-l", fmt.Sprint(d.Seconds()), "-t", "1", "-O", "suppress=timeout,unexpected,congestion,sendfailed,sockready",
	}
	switch w.transport {
	case "udp":
		args = append(args, "-c", udpClients)
	case "tcp":
		args = append(args, "-c", strconv.Itoa(tcpClients), "-m", "tcp")
	case overTLS, overHTTPS:
		args = append(args, "-c", strconv.Itoa(tcpClients), "-m", w.transport)
	}
	if w.do {
		args = append(args, "-D")
	}
	if q.pinned {
		args = append([]string{"taskset", "-c", loadCore}, args...)
	}
	ctx, cancel := context.WithTimeout(context.Background(), d+dnsperfGrace)
	defer cancel()
	out, err := exec.CommandContext(ctx, args[0], args[1:]...).CombinedOutput()
	switch {
	case ctx.Err() != nil:
		return loadResult{}, errStuck
	case err != nil:
		return loadResult{}, fmt.Errorf("%s: %w\n%s", strings.Join(args, " "), err, tail(string(out)))
	}
	return parseDnsperf(string(out))
}

// errStuck causes a turn to be repeated. On a busy host, the receiving thread of dnsperf 2.10
// sometimes waits forever for a query that its sending thread gave up.
var errStuck = errors.New("dnsperf did not exit")

const (
	dnsperfGrace = 10 * time.Second // in addition to the duration of the turn
	dnsperfTries = 3
)

// parseDnsperf parses the final statistics of dnsperf.
func parseDnsperf(out string) (loadResult, error) {
	l := loadResult{rcodes: map[string]int{}}
	seen := 0
	for s := bufio.NewScanner(strings.NewReader(out)); s.Scan(); {
		key, value, ok := strings.Cut(strings.TrimSpace(s.Text()), ":")
		f := strings.Fields(value)
		if !ok || len(f) == 0 {
			continue
		}
		number, _ := strconv.ParseFloat(f[0], 64)
		switch key {
		case "Queries sent":
			l.sent = int(number)
			seen++
		case "Queries completed":
			l.completed = int(number)
			seen++
		case "Queries lost":
			l.lost = int(number)
			seen++
		case "Queries per second":
			l.perSecond = number
			seen++
		case "Average Latency (s)":
			l.latency = time.Duration(number * float64(time.Second))
		case "Response codes":
			for part := range strings.SplitSeq(value, ",") {
				if f := strings.Fields(part); len(f) >= 2 {
					l.rcodes[f[0]], _ = strconv.Atoi(f[1])
				}
			}
		}
	}
	if seen != 4 {
		return l, fmt.Errorf("dnsperf printed no statistics:\n%s", out)
	}
	return l, nil
}
