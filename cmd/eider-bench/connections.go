package main

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"
)

// connectionsCommand runs this program as the load generator for tcp-each, in a separate process
// that can be pinned to a core. dnsperf -O num-queries-per-conn=1 manages only a few hundred
// connections per second.
const connectionsCommand = "load-tcp-each"

// connectionsLoad is the output of the load generator.
type connectionsLoad struct {
	Completed, Failed, Negative, Other int
	Seconds                            float64
	LatencySum                         time.Duration // from connect to response
}

// connections runs the load generator for d.
func (q *querySession) connections(port int, file string, d time.Duration) (loadResult, error) {
	self, err := os.Executable()
	if err != nil {
		return loadResult{}, err
	}
	args := []string{self, connectionsCommand, fmt.Sprintf("127.0.0.1:%d", port), file, d.String()}
	if q.pinned {
		args = append([]string{"taskset", "-c", loadCore}, args...)
	}
	out, err := exec.Command(args[0], args[1:]...).Output()
	if err != nil {
		return loadResult{}, fmt.Errorf("%s: %w", strings.Join(args, " "), err)
	}
	var c connectionsLoad
	if err := json.Unmarshal(out, &c); err != nil {
		return loadResult{}, err
	}
	return loadResult{
		sent: c.Completed + c.Failed, completed: c.Completed, lost: c.Failed,
		rcodes:    map[string]int{"NOERROR": c.Completed - c.Negative - c.Other, "NXDOMAIN": c.Negative},
		perSecond: float64(c.Completed) / c.Seconds, latency: c.LatencySum / time.Duration(max(1, c.Completed)),
	}, nil
}

// connectionsMain is the entry point of the load generator.
func connectionsMain(addr, file, duration string) error {
	d, err := time.ParseDuration(duration)
	if err != nil {
		return err
	}
	packets, err := readPackets(file)
	if err != nil {
		return err
	}
	var mu sync.Mutex
	var sum connectionsLoad
	var next atomic.Uint64
	var wg sync.WaitGroup
	start := time.Now()
	for range tcpClients {
		wg.Go(func() {
			var mine connectionsLoad
			for time.Since(start) < d {
				packet := packets[next.Add(1)%uint64(len(packets))]
				begin := time.Now()
				rcode, err := exchangeOnce(addr, packet)
				switch {
				case err != nil:
					mine.Failed++
					continue
				case rcode == dns.RcodeNameError:
					mine.Negative++
				case rcode != dns.RcodeSuccess:
					mine.Other++
				}
				mine.Completed++
				mine.LatencySum += time.Since(begin)
			}
			mu.Lock()
			defer mu.Unlock()
			sum.Completed += mine.Completed
			sum.Failed += mine.Failed
			sum.Negative += mine.Negative
			sum.Other += mine.Other
			sum.LatencySum += mine.LatencySum
		})
	}
	wg.Wait()
	sum.Seconds = time.Since(start).Seconds()
	return json.NewEncoder(os.Stdout).Encode(sum)
}

// readPackets converts a dnsperf query file into length-prefixed messages.
func readPackets(file string) ([][]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var out [][]byte
	s := bufio.NewScanner(f)
	for s.Scan() {
		name, qtype, _ := strings.Cut(s.Text(), " ")
		q := query{name: name, qtype: dns.StringToType[qtype]}
		b, err := q.message(false).Pack()
		if err != nil {
			return nil, err
		}
		out = append(out, append(binary.BigEndian.AppendUint16(nil, uint16(len(b))), b...))
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("%s: no queries", file)
	}
	return out, s.Err()
}

// exchangeOnce sends one query over a new connection.
func exchangeOnce(addr string, packet []byte) (rcode int, err error) {
	conn, err := net.DialTimeout("tcp", addr, time.Second)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(time.Second)); err != nil {
		return 0, err
	}
	if _, err := conn.Write(packet); err != nil {
		return 0, err
	}
	b := make([]byte, 512)
	n, err := io.ReadAtLeast(conn, b, 2+12)
	for err == nil && n < 2+int(binary.BigEndian.Uint16(b)) {
		var more int
		more, err = conn.Read(b[n:])
		n += more
	}
	return int(b[5] & 15), err
}
