package server

import (
	"runtime"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/eider-dns/eider/nameserver/lookup/lookuptest"
)

// smallLoopback moves the test into a new network namespace with the given MTU of the loopback
// interface.
func smallLoopback(t *testing.T, mtu uint32) {
	t.Helper()
	runtime.LockOSThread() // never unlocked, so that the thread and its namespace end with the test
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Skipf("cannot create a network namespace: %v", err)
	}

	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	require.NoError(t, err)
	defer unix.Close(fd)

	lo, err := unix.NewIfreq("lo")
	require.NoError(t, err)
	lo.SetUint32(mtu)
	require.NoError(t, unix.IoctlIfreq(fd, unix.SIOCSIFMTU, lo))
	lo.SetUint16(unix.IFF_UP)
	require.NoError(t, unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, lo))
}

// RFC 9715 section 3.1: a reply that exceeds the MTU of the interface is replaced by a truncated
// one.
func TestReplyLargerThanMTU(t *testing.T) {
	smallLoopback(t, 1000)
	zones := lookuptest.New()
	err := zones.Add("example.org", "@ SOA ns1 h 1 2 3 4 5\n@ NS ns1\nbig TXT"+strings.Repeat(" "+strings.Repeat("x", 250), 4)+"\n")
	require.NoError(t, err)
	_, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, View: fixed(zones)})
	query := packed(t, ednsQuery("big.example.org.", dns.TypeTXT))

	r := unpacked(t, exchangeRaw(t, "udp", addrs[0].String(), query))

	assert.True(t, r.Truncated)
	assert.Empty(t, r.Answer)
	assert.Len(t, r.Question, 1)
	assert.NotNil(t, r.IsEdns0())
	assert.Equal(t, dns.RcodeSuccess, r.Rcode)
}
