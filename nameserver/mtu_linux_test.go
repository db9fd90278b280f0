package nameserver

import (
	"errors"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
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
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(fd)
	lo, err := unix.NewIfreq("lo")
	if err != nil {
		t.Fatal(err)
	}
	lo.SetUint32(mtu)
	err = unix.IoctlIfreq(fd, unix.SIOCSIFMTU, lo)
	lo.SetUint16(unix.IFF_UP)
	if err := errors.Join(err, unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, lo)); err != nil {
		t.Fatal(err)
	}
}

// RFC 9715 section 3.1: a reply that exceeds the MTU of the interface is replaced by a truncated
// one.
func TestReplyLargerThanMTU(t *testing.T) {
	smallLoopback(t, 1000)
	zones := lookuptest.New()
	err := zones.Add("example.org", "@ SOA ns1 h 1 2 3 4 5\n@ NS ns1\nbig TXT"+strings.Repeat(" "+strings.Repeat("x", 250), 4)+"\n")
	if err != nil {
		t.Fatal(err)
	}
	_, addrs := serve(t, Options{Addrs: []string{"127.0.0.1:0"}, View: fixed(zones)})
	conn, err := net.Dial("udp", addrs[0].String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(testTimeout))
	m := new(dns.Msg)
	m.SetQuestion("big.example.org.", dns.TypeTXT)
	m.SetEdns0(1232, false)
	c := &dns.Conn{Conn: conn, UDPSize: 4096}
	if err := c.WriteMsg(m); err != nil {
		t.Fatal(err)
	}
	r, err := c.ReadMsg()
	if err != nil {
		t.Fatal(err)
	}
	if !r.Truncated || len(r.Answer) != 0 || len(r.Question) != 1 || r.IsEdns0() == nil || r.Rcode != dns.RcodeSuccess {
		t.Errorf("got %v", r)
	}
}
