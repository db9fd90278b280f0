package main

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/netip"
	"os"
	"os/exec"
	"runtime/debug"
	"slices"
	"strconv"
	"time"
)

// probeCommand runs this program as the client of sendPaced. A separate process keeps the
// benchmark's other work and garbage collection out of the latencies.
const probeCommand = "probe"

// probeTimeout is the wait for responses after the last query. With random arrivals, other servers
// wait for their turn, so it is spinTimeout.
const probeTimeout, spinTimeout = time.Second, 100 * time.Millisecond

// The probe sends at equal intervals and sleeps in between. Or the intervals are random, as those of
// many independent clients are; the probe then spins, since they are too short for sleeping.
// Or it ignores the rate, and saturates the server.
const (
	steadyArrivals     = "steady"
	randomArrivals     = "random"
	saturatingArrivals = "saturating"
)

// probeOutput is the output of the probe process.
type probeOutput struct {
	Latency []time.Duration // by query; 0 if unanswered
	Late    []time.Duration // by query: delay relative to its scheduled time
	Dropped int             // responses dropped because the probe's socket was full
}

// pacedResult is the result of an open-loop client, which sends at a steady rate regardless of
// responses. A query is lost if it is unanswered probeTimeout after the last one.
type pacedResult struct {
	sent, lost int
	latency    []time.Duration
	late       []time.Duration // send delays
	dropped    int             // losses caused by the client's full socket
	serverTime time.Duration   // CPU time of probeRun.pids
}

// sendPaced cycles through list at rate queries per second for d.
func sendPaced(port int, list []query, do bool, rate int, d time.Duration) (pacedResult, error) {
	return probeRun{port: port, rate: rate, arrivals: steadyArrivals}.send(list, do, int(float64(rate)*d.Seconds()))
}

var loopback = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// probeRun holds the parameters of a probe process.
type probeRun struct {
	host       netip.Addr // zero means loopback
	port, rate int
	arrivals   string
	within     []string // command prefix
	pids       []int    // processes whose CPU time is measured
}

// send cycles through list until count queries are sent.
func (run probeRun) send(list []query, do bool, count int) (pacedResult, error) {
	var in bytes.Buffer
	for i := range count {
		m := list[i%len(list)].message(do)
		m.Id = uint16(i)
		packet, err := m.Pack()
		if err != nil {
			return pacedResult{}, err
		}
		in.Write(binary.BigEndian.AppendUint16(nil, uint16(len(packet))))
		in.Write(packet)
	}

	self, err := os.Executable()
	if err != nil {
		return pacedResult{}, err
	}
	server := netip.AddrPortFrom(cmp.Or(run.host, loopback), uint16(run.port))
	args := slices.Concat(run.within, []string{self, probeCommand, server.String(), strconv.Itoa(run.rate), run.arrivals})
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdin = &in
	cmd.Stderr = os.Stderr

	before, errBefore := cpuTime(run.pids)
	out, err := cmd.Output()
	after, errAfter := cpuTime(run.pids)
	if err := errors.Join(errBefore, err, errAfter); err != nil {
		return pacedResult{}, fmt.Errorf("the probe: %w", err)
	}

	var o probeOutput
	if err := json.Unmarshal(out, &o); err != nil {
		return pacedResult{}, fmt.Errorf("the probe: %w", err)
	}
	p := o.summarize()
	p.serverTime = after - before
	return p, nil
}

func (o *probeOutput) summarize() pacedResult {
	p := pacedResult{sent: len(o.Latency), late: o.Late, dropped: o.Dropped}
	for _, l := range o.Latency {
		if l == 0 {
			p.lost++
			continue
		}
		p.latency = append(p.latency, l)
	}
	return p
}

// probeMain is the probe's entry point. Arguments: ADDRESS:PORT RATE ARRIVALS. It reads the messages from
// standard input.
func probeMain(args []string) {
	server, err := netip.ParseAddrPort(args[0])
	rate := 0
	if err == nil {
		rate, err = strconv.Atoi(args[1])
	}
	var packets [][]byte
	if err == nil {
		packets, err = readMessages(os.Stdin)
	}
	var o probeOutput
	switch {
	case err != nil:
	case args[2] == randomArrivals:
		debug.SetGCPercent(-1) // the process runs for only seconds
		o, err = probe(server, randomSchedule(len(packets), rate), true, packets)
	case args[2] == saturatingArrivals:
		o, err = saturate(server, packets)
	default:
		if e := enterRealTime(); e != nil {
			fmt.Fprintln(os.Stderr, "eider-bench: probe: no real-time priority, so its queries may be late:", e)
		}
		o, err = probe(server, steadySchedule(len(packets), rate), false, packets)
	}
	if err == nil {
		err = json.NewEncoder(os.Stdout).Encode(&o)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "eider-bench: probe:", err)
		os.Exit(1)
	}
}

// steadySchedule returns the times at which count queries are due, from the start.
func steadySchedule(count, rate int) []time.Duration {
	due := make([]time.Duration, count)
	for i := range due {
		due[i] = time.Duration(i) * time.Second / time.Duration(rate)
	}
	return due
}

// randomSchedule is steadySchedule for a Poisson process. It is the same in every run.
func randomSchedule(count, rate int) []time.Duration {
	due := make([]time.Duration, count)
	random := rand.New(rand.NewPCG(5, 6))
	for i := 1; i < count; i++ {
		due[i] = due[i-1] + time.Duration(random.ExpFloat64()*float64(time.Second)/float64(rate))
	}
	return due
}

// readMessages reads length-prefixed messages.
func readMessages(in io.Reader) (out [][]byte, err error) {
	all, err := io.ReadAll(in)
	for len(all) >= 2 {
		n := int(binary.BigEndian.Uint16(all))
		if len(all) < 2+n {
			return nil, io.ErrUnexpectedEOF
		}
		out = append(out, all[2:2+n])
		all = all[2+n:]
	}
	return out, err
}

// answeredQuery returns the number of the query that a response belongs to: the latest of the first
// count queries with its ID, since IDs repeat. It returns false if no query has that ID.
func answeredQuery(packet []byte, count int) (int, bool) {
	if len(packet) < 12 || packet[2]&0x80 == 0 {
		return 0, false
	}
	i := count - 1 - int(uint16(count-1)-binary.BigEndian.Uint16(packet))
	return i, i >= 0
}
