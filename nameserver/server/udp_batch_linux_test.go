package server

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/util/scheduling"
)

// scrambledName returns names whose order differs from the numbers.
func scrambledName(i uint32) string { return strconv.FormatUint(uint64(i*2654435761), 36) }

// loadBig loads the zone of `make bench` with n hosts: each has an A record, every second one an
// AAAA, every fourth an alias, every tenth a delegation with two name servers and glue; plus 100
// wildcards.
func loadBig(tb testing.TB, s *storetest.Store, n int) {
	tb.Helper()
	var sets []record.RRset
	add := func(owner string, t record.Type, data ...[]byte) {
		sets = append(sets, record.RRset{Name: record.MustName(owner + "bench.test."), Type: t, TTL: 3600, Data: data})
	}
	wire := func(name string) []byte { return []byte(record.MustName(name + "bench.test.")) }
	addr := func(i int) []byte { return []byte{10, byte(i >> 16), byte(i >> 8), byte(i)} }

	add("", record.TypeSOA, storetest.RData(record.TypeSOA, "ns1.bench.test. hostmaster.bench.test. 0 0 0 0 300"))
	add("", record.TypeNS, wire("ns1."), wire("ns2."))
	add("ns1.", record.TypeA, addr(1))
	add("ns2.", record.TypeA, addr(2))
	for i := range 100 {
		add(fmt.Sprintf("*.w%d.", i), record.TypeA, addr(i))
	}

	for i := range n {
		h := scrambledName(uint32(i))
		add(h+".", record.TypeA, addr(i))
		if i%2 == 0 {
			add(h+".", record.TypeAAAA, append(make([]byte, 12), addr(i)...))
		}
		if i%4 == 1 {
			add("www."+h+".", record.TypeCNAME, wire(h+"."))
		}

		if i%10 == 3 {
			add(h+"-z.", record.TypeNS, wire("ns1."+h+"-z."), wire("ns2."+h+"-z."))
			add("ns1."+h+"-z.", record.TypeA, addr(i))
			add("ns2."+h+"-z.", record.TypeA, addr(i+1))
		}
	}

	s.LoadZones(sets)
}

// bigQuestion returns a random question: 40 % hosts, 15 % each of aliases, referrals, wildcards and
// missing names.
func bigQuestion(r *rand.Rand, n int) string {
	i := r.IntN(n)
	switch p := r.IntN(100); {
	case p < 40:
		return scrambledName(uint32(i)) + ".bench.test. A"
	case p < 55:
		return "www." + scrambledName(uint32(i-i%4+1)) + ".bench.test. A"
	case p < 70:
		return "www." + scrambledName(uint32(i-i%10+3)) + "-z.bench.test. A"
	case p < 85:
		return fmt.Sprintf("%s.w%d.bench.test. A", scrambledName(r.Uint32()), r.IntN(100))
	}

	return scrambledName(uint32(n)+r.Uint32N(1<<31)) + ".bench.test. A"
}

// loopbackBatch returns a batch whose packets all come from 127.0.0.1, and the socket that received them.
func loopbackBatch(s *Server) (*batch, *udpSocket) {
	b := newBatch(s.options.MaxUDP)
	for i := range batchSize {
		*(*unix.RawSockaddrInet4)(unsafe.Pointer(&b.from[i])) = unix.RawSockaddrInet4{
			Family: unix.AF_INET, Port: 0x3930, Addr: [4]byte{127, 0, 0, 1},
		}
	}
	return b, &udpSocket{bound: netip.MustParseAddrPort("127.0.0.1:53")}
}

// varyPacket returns a copy of a packet. Half of the copies are truncated, have a flipped bit or are in mixed case.
func varyPacket(r *rand.Rand, packet []byte) []byte {
	p := bytes.Clone(packet)
	switch r.IntN(6) {
	case 0:
		p = p[:r.IntN(len(p)+1)]
	case 1:
		p[r.IntN(len(p))] ^= byte(1 << r.IntN(8))
	case 2:
		for k, c := range p[message.HeaderSize:] {
			if c >= 'a' && c <= 'z' && r.IntN(2) == 0 {
				p[message.HeaderSize+k] -= 'a' - 'A'
			}
		}
	}
	return p
}

// A query in a batch, whose names are computed in advance, gets the same answer as a single query.
// The batches include escaped bytes, mixed case, truncated packets and flipped bits.
func TestBatchAnswersAsSingle(t *testing.T) {
	for _, file := range []string{"basic", "nested", "dname", "lenient", "nsec", "nsec3", "optout"} {
		_, questions := goldenZones(t, file)
		memory, _ := storeViews(t, readArchive(t, filepath.Join("testdata", file+".txtar")))
		s := testServer(t, memory)
		alone := testServer(t, memory)
		w := s.responder.newWorkerScratch()
		single := alone.responder.newWorkerScratch()
		b, u := loopbackBatch(s)

		var packets [][]byte
		for _, q := range append(questions, `. NS`, `\000\001.EXAMPLE.ORG. A`, `a\000.example.org. A`, `\255.example.org. A`) {
			m, _ := parseQuestion(t, q)
			if p, err := m.Pack(); err == nil {
				packets = append(packets, p)
			}
		}

		r := rand.New(rand.NewPCG(1, 2))
		known := 0
		for range 200 {
			n := 1 + r.IntN(batchSize)
			for i := range n {
				p := varyPacket(r, packets[r.IntN(len(packets))])
				b.in[i].Len = uint32(copy(b.packets[i][:], p))
			}

			b.prefetch(s.options, n)
			for i := range n {
				p := b.packets[i][:b.in[i].Len]
				want := alone.responder.answer(single, bytes.Clone(p), netip.MustParseAddr("127.0.0.1"), UDP)
				var got []byte
				if b.answer(s.udp, u, w, i, i) {
					got = unsafe.Slice(b.outVec[i].Base, int(b.outVec[i].Len))
				}
				require.Equal(t, want, got, file)
				if b.names.byPacket[i] != nil {
					known++
				}
			}
		}

		assert.NotZero(t, known, "%s: no name was known", file)
	}
}

// BenchmarkBatch measures the work per query between the two system calls of a worker, for batches
// of 16 queries whose names are not in the CPU cache.
func BenchmarkBatch(b *testing.B) {
	const together = 16
	for _, n := range []int{100_000, 1_000_000} {
		b.Run(fmt.Sprintf("names=%d", n), func(b *testing.B) {
			st := storetest.New(b)
			loadBig(b, st, n)
			started := storetest.Reopen(b, copyFile(b, st)) // state after a restart
			defer started.Close()

			s := testServer(b, func() View { return started.View() })
			w := s.responder.newWorkerScratch()
			r := rand.New(rand.NewPCG(1, 2))
			packets := make([][]byte, 1<<17)

			for i := range packets {
				m, _ := parseQuestion(b, bigQuestion(r, n))
				packets[i] = packed(b, m)
			}

			batch, u := loopbackBatch(s)
			b.ReportAllocs()
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()

			i := 0
			k := 0
			before := threadTime(b)
			for b.Loop() {
				if k == 0 {
					for j := range together {
						p := packets[(i+j)&(len(packets)-1)]
						batch.in[j].Len = uint32(copy(batch.packets[j][:], p))
					}
					batch.prefetch(s.options, together)
				}

				if !batch.answer(s.udp, u, w, k, k) {
					b.Fatal("no answer")
				}
				i++
				k = (k + 1) % together
			}

			b.ReportMetric(float64(threadTime(b)-before)/float64(i), "cpu-ns/op")
		})
	}
}

// threadTime returns the CPU time of this thread in nanoseconds, which does not depend on other
// load.
func threadTime(tb testing.TB) int64 {
	var u unix.Rusage
	require.NoError(tb, unix.Getrusage(unix.RUSAGE_THREAD, &u))
	return u.Utime.Nano() + u.Stime.Nano()
}

// A forged path MTU does not cause fragmented replies. Only configured sizes above the default
// allow fragments.
func TestRepliesIgnorePathMTU(t *testing.T) {
	tests := []struct {
		rule   string
		addr   string
		maxUDP int
		want   int
	}{
		{rule: "IPv4: DF, whatever the path MTU", addr: "127.0.0.1:0", maxUDP: DefaultMaxUDP, want: unix.IP_PMTUDISC_PROBE},
		{rule: "IPv6: no fragments, whatever the path MTU", addr: "[::1]:0", maxUDP: DefaultMaxUDP, want: unix.IPV6_PMTUDISC_PROBE},
		{
			rule:   "IPv4, large replies: fragments, regardless of the path MTU",
			addr:   "127.0.0.1:0",
			maxUDP: 4096,
			want:   unix.IP_PMTUDISC_OMIT,
		},
		{rule: "IPv6, large replies: fragments, regardless of the path MTU", addr: "[::1]:0", maxUDP: 4096, want: unix.IPV6_PMTUDISC_OMIT},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			addr := netip.MustParseAddrPort(tt.addr)
			sockets, err := listenUDP(t.Context(), addr, 1, tt.maxUDP)
			if err != nil {
				t.Skip(err) // IPv6 is not available
			}
			defer sockets[0].close()

			level := unix.IPPROTO_IPV6
			option := unix.IPV6_MTU_DISCOVER
			if addr.Addr().Is4() {
				level = unix.IPPROTO_IP
				option = unix.IP_MTU_DISCOVER
			}

			got, err := unix.GetsockoptInt(sockets[0].handle, level, option)
			require.NoError(t, err)
			assert.Equal(t, tt.want, got)
		})
	}
}

// Removing PROXY headers does not allocate, and the answers are the same as without. The names of
// the batch are computed here, too.
func TestBatchBehindProxyDoesNotAllocate(t *testing.T) {
	memory, _ := storeViews(t, readArchive(t, filepath.Join("testdata", "basic.txtar")))
	s := testServer(t, memory)
	w := s.responder.newWorkerScratch()
	b, u := loopbackBatch(s)
	m, _ := parseQuestion(t, "www.example.org. A")
	question := packed(t, m)

	want := bytes.Clone(s.responder.answer(w, question, netip.MustParseAddr("203.0.113.7"), UDP))
	require.NoError(t, s.Reconfigure(Options{ProxyFrom: cidrs("127.0.0.1/32")}))
	w.policy = s.responder.policy.Load()
	packet := append(proxyHeader(1, 0x12, "203.0.113.7:4711", 8), question...)
	answers := 0

	allocations := testing.AllocsPerRun(20, func() {
		for i := range minPrefetchBatch {
			b.in[i].Len = uint32(copy(b.packets[i][:], packet))
		}

		b.stripProxyHeaders(w.policy, minPrefetchBatch)
		b.prefetch(s.options, minPrefetchBatch)
		for i := range minPrefetchBatch {
			if b.answer(s.udp, u, w, i, i) && b.names.byPacket[i] != nil &&
				bytes.Equal(want, unsafe.Slice(b.outVec[i].Base, int(b.outVec[i].Len))) {
				answers++
			}
		}
	})

	assert.Zero(t, allocations)
	assert.Equal(t, 21*minPrefetchBatch, answers)
}

// Workers that keep their processors while they wait stop neither the garbage collector nor other
// goroutines, although there is one CPU and the sockets do not time out.
func TestWaitingWorkersStarveNothing(t *testing.T) {
	if testing.Short() {
		t.Skip("depends on internals of the Go runtime")
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer scheduling.SetExtraProcs(false)

	const counted = 2
	scheduling.CountWorkers(counted)
	scheduling.SetExtraProcs(true)
	scheduling.CountWorkers(-counted)
	require.True(t, scheduling.HoldProc(), "no processor can be held")
	scheduling.ReleaseProc()

	var stop atomic.Bool
	var workers sync.WaitGroup
	for range 2 * runtime.GOMAXPROCS(0) {
		fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
		require.NoError(t, err)
		t.Cleanup(func() { workers.Wait(); _ = unix.Close(fd) })
		require.NoError(t, unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &unix.Timeval{Sec: 24 * 60 * 60}))
		defer (&udpSocket{handle: fd}).interrupt()

		workers.Go(func() {
			runtime.LockOSThread()
			for b := newBatch(512); !stop.Load(); {
				b.isBusy = true
				b.receive(fd, false, 1) // as after a packet
			}
		})
	}
	defer stop.Store(true)

	for range 3 {
		for scheduling.HoldProc() { // until workers hold all processors that they may
			scheduling.ReleaseProc()
			runtime.Gosched()
			interruptThreads(t)
		}

		runtime.GC()
		<-time.After(time.Microsecond) // a timer, and the goroutine that it wakes
	}
}

// interruptThreads makes each worker wait again, like a packet.
func interruptThreads(t *testing.T) {
	tasks, err := os.ReadDir("/proc/self/task")
	require.NoError(t, err)
	for _, task := range tasks {
		id, _ := strconv.Atoi(task.Name())
		_ = unix.Tgkill(os.Getpid(), id, unix.SIGURG) // the thread may have ended
	}
}

// A worker keeps its processor only above 500 batches per second.
func TestWorkerIsBusyAtHighRates(t *testing.T) {
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	require.NoError(t, err)
	defer unix.Close(fds[0])
	defer unix.Close(fds[1])

	synctest.Test(t, func(t *testing.T) {
		b := newBatch(512)
		for _, rate := range []time.Duration{100, 1000, 400, 600} {
			for range busyBatches {
				time.Sleep(time.Second / rate)
				_, err := unix.Write(fds[1], []byte{0})
				require.NoError(t, err)
				require.Equal(t, 1, b.receive(fds[0], false, 0), "no packet")
			}
			assert.Equal(t, rate > 500, b.isBusy, "at %d batches per second", rate)
		}
	})
}
