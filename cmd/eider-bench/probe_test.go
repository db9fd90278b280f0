package main

import (
	"encoding/binary"
	"net"
	"net/netip"
	"os"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// A latency includes the server's processing time, and an unanswered query counts as lost.
func TestProbe(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs kernel packet timestamps")
	}
	const slow, silent, takes = 3, 7, 30 * time.Millisecond

	port := serveAnswers(t, func(id uint16) bool {
		if id == slow {
			time.Sleep(takes)
		}
		return id != silent
	})

	packets := make([][]byte, 10)
	for i := range packets {
		packets[i] = make([]byte, 12)
		binary.BigEndian.PutUint16(packets[i], uint16(i))
	}

	var o probeOutput
	for try := 1; try == 1 || (o.summarize().lost > 1 && try <= 5); try++ { // retry if the server got no CPU for probeTimeout
		var err error
		o, err = probe(netip.AddrPortFrom(loopback, uint16(port)), steadySchedule(len(packets), 10_000), false, packets)
		require.NoError(t, err)
	}

	assert.Zero(t, o.Latency[silent])
	assert.GreaterOrEqual(t, o.Latency[slow], takes)
	for i, l := range o.Latency {
		if i != silent {
			assert.Positive(t, l, "query %d", i)
		}
	}

	p := o.summarize()
	assert.Equal(t, 10, p.sent)
	assert.Equal(t, 1, p.lost)
	assert.Zero(t, p.dropped)
	assert.Len(t, p.latency, 9)
	assert.Len(t, p.late, 10)
}

// The server receives the queries of one system call as separate packets.
func TestSaturate(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs UDP segmentation")
	}
	packets := make([][]byte, 300)
	for i := range packets {
		packets[i] = append(binary.BigEndian.AppendUint16(nil, uint16(i)), make([]byte, 10)...)
	}
	port := serveAnswers(t, func(uint16) bool { return true })
	err := eidertest.Until("all queries are answered", func() bool { // the server may get no CPU for probeTimeout
		o, err := saturate(netip.AddrPortFrom(loopback, uint16(port)), packets)
		return err == nil && len(o.summarize().latency) == len(packets)
	})
	require.NoError(t, err)
}

// IDs repeat after 65,536 queries.
func TestResponseBelongsToLatestQueryWithItsID(t *testing.T) {
	tests := []struct{ id, sent, want int }{
		{id: 3, sent: 4, want: 3},
		{id: 4, sent: 4, want: -1},
		{id: 3, sent: 65_539, want: 3},
		{id: 3, sent: 65_540, want: 65_539},
		{id: 65_535, sent: 140_000, want: 131_071},
	}

	for _, tt := range tests {
		response := append(binary.BigEndian.AppendUint16(nil, uint16(tt.id)), 0x80, 0, 0, 0, 0, 0, 0, 0, 0, 0)

		got, ok := answeredQuery(response, tt.sent)
		assert.Equal(t, tt.want >= 0, ok, "ID %d after %d queries", tt.id, tt.sent)
		if ok {
			assert.Equal(t, tt.want, got, "ID %d after %d queries", tt.id, tt.sent)
		}
	}
}

// Random arrivals have the requested rate, and 1/e of their intervals exceed the mean.
func TestRandomScheduleIsPoisson(t *testing.T) {
	const rate = 20_000
	due := randomSchedule(rate, rate)
	long := 0
	for i := 1; i < len(due); i++ {
		if due[i]-due[i-1] > time.Second/rate {
			long++
		}
	}

	end := due[len(due)-1]
	assert.LessOrEqual(t, (end - time.Second).Abs(), 30*time.Millisecond)
	assert.InDelta(t, 37*rate/100, long, 2*rate/100)
}

// sendPaced runs the test binary as its probe process.
func TestSendPaced(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs kernel packet timestamps")
	}

	p, err := sendPaced(serveAnswers(t, func(uint16) bool { return true }),
		[]query{{name: "www.bench.test.", qtype: 1}}, false, 1000, 200*time.Millisecond)

	require.NoError(t, err)
	assert.Equal(t, 200, p.sent)
	assert.Equal(t, 200, p.lost+len(p.latency))
}

// serveAnswers echoes the queries for whose ID answer returns true, and returns its port.
func serveAnswers(t *testing.T, answer func(id uint16) bool) (port int) {
	t.Helper()
	server, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	t.Cleanup(func() { _ = server.Close() })
	go func() {
		buf := make([]byte, 512)
		for {
			n, from, err := server.ReadFromUDP(buf)
			if err != nil {
				return
			}
			if answer(binary.BigEndian.Uint16(buf)) {
				buf[2] |= 0x80
				_, _ = server.WriteToUDP(buf[:n], from)
			}
		}
	}()
	return server.LocalAddr().(*net.UDPAddr).Port
}

func TestMain(m *testing.M) {
	eidertest.IsolateTests()
	if len(os.Args) > 1 && os.Args[1] == probeCommand { // started by sendPaced
		probeMain(os.Args[2:])
		return
	}
	os.Exit(m.Run())
}
