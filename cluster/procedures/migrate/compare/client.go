package compare

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"time"

	"golang.org/x/net/ipv4"
)

const (
	// batchSize is the number of questions that a worker sends at once. Their replies fit into the
	// default buffer of a socket, even if all of them are signed.
	batchSize = 32
	// tcpBatches is the number of batches that are sent over TCP after the server has left a
	// quarter of a batch unanswered over UDP: it probably limits the rate of UDP responses, as NSD
	// does by default.
	tcpBatches = 64
	// maxTries is the number of times that a question is sent over UDP before TCP is used.
	maxTries = 2
)

// client sends questions to one server. Only one goroutine may use it.
type client struct {
	addr    string
	from    netip.Addr // source address; the zero Addr: any
	timeout time.Duration

	udp            *net.UDPConn
	batch          *ipv4.PacketConn // udp with support for batches, also for IPv6
	tcp            net.Conn
	id             uint16 // message ID of the first question in the batch
	tcpBatchesLeft int    // number of batches that will be sent over TCP because the server limits the rate
	queries        [batchSize][]byte
	replies        [batchSize][]byte // nil: none yet
	bufs           [batchSize][]byte // memory for replies
	out, in        []ipv4.Message
	stats          *ServerStats
}

func newClient(addr string, from netip.Addr, timeout time.Duration, stats *ServerStats) (*client, error) {
	a := &client{addr: addr, from: from, timeout: timeout, stats: stats}
	to, err := net.ResolveUDPAddr("udp", addr)
	if err != nil {
		return nil, err
	}
	var local *net.UDPAddr
	if from.IsValid() {
		local = net.UDPAddrFromAddrPort(netip.AddrPortFrom(from, 0))
	}
	if a.udp, err = net.DialUDP("udp", local, to); err != nil {
		return nil, err
	}
	a.batch = ipv4.NewPacketConn(a.udp)
	a.out = make([]ipv4.Message, batchSize)
	a.in = make([]ipv4.Message, batchSize)
	for i := range batchSize {
		a.out[i].Buffers = make([][]byte, 1)
		a.in[i].Buffers = [][]byte{make([]byte, MaxSize)}
	}
	return a, nil
}

func (c *client) close() {
	_ = c.udp.Close()
	c.closeTCP()
}

func (c *client) closeTCP() {
	if c.tcp != nil {
		_ = c.tcp.Close()
		c.tcp = nil
	}
}

// sendBatch sends up to batchSize questions over UDP.
func (c *client) sendBatch(questions []Question) {
	c.id += batchSize
	for i := range questions {
		c.queries[i] = questions[i].append(c.queries[i][:0], c.id+uint16(i))
		c.replies[i] = nil
	}
	if c.tcpBatchesLeft == 0 {
		c.sendUnanswered(len(questions))
	}
}

// sendUnanswered sends the questions that have no reply yet, out of n. If it fails for some, they
// remain unanswered.
func (c *client) sendUnanswered(n int) {
	k := 0
	for i := range n {
		if c.replies[i] == nil {
			c.out[k].Buffers[0] = c.queries[i]
			k++
		}
	}
	for from := 0; from < k; {
		sent, err := c.batch.WriteBatch(c.out[from:k], 0)
		if err != nil || sent == 0 {
			sent = 1 // the error may belong to an earlier packet (ICMP)
		}
		from += sent
	}
}

// awaitReplies waits for the replies to n questions. It repeats unanswered ones over UDP, and
// finally over TCP.
func (c *client) awaitReplies(n int) {
	left := n
	if c.tcpBatchesLeft > 0 {
		c.tcpBatchesLeft--
		c.queryTCP(n, func(int) bool { return true })
		for i := range n {
			if c.replies[i] != nil {
				left--
			}
		}
		c.sendUnanswered(n) // in case the server does not support TCP
	}

	for try := 0; left > 0 && try < maxTries; try++ {
		if try > 0 {
			seemsRateLimited := left < n && left >= max(2, n/4)
			if seemsRateLimited {
				c.tcpBatchesLeft = tcpBatches
				break
			}

			c.stats.repeated.Add(uint64(left))
			c.sendUnanswered(n)
		}

		received, isCanceled := c.receiveUDP(n, left)
		if isCanceled {
			return
		}
		left -= received
	}

	if left > 0 {
		c.queryTCP(n, func(i int) bool { return c.replies[i] == nil })
	}
}

// receiveUDP stores the replies to a batch of n questions until the missing number has arrived or
// the timeout has passed. isCanceled reports that the comparison has closed the socket.
func (c *client) receiveUDP(n, missing int) (received int, isCanceled bool) {
	_ = c.udp.SetReadDeadline(time.Now().Add(c.timeout))

	for received < missing {
		packets, err := c.batch.ReadBatch(c.in, 0)
		if errors.Is(err, net.ErrClosed) {
			return received, true
		}
		if errors.Is(err, os.ErrDeadlineExceeded) {
			break
		}

		for i := range max(0, packets) {
			if c.storeReply(n, c.in[i].Buffers[0][:c.in[i].N]) {
				received++
			}
		}

		// Other errors mean that the UDP port is closed. The attempt over TCP will confirm this.
		if err != nil {
			break
		}
	}
	return received, false
}

// storeReply stores a reply if it belongs to one of n questions and is the first one.
func (c *client) storeReply(n int, p []byte) bool {
	if len(p) < 12 || p[2]&0x80 == 0 {
		return false
	}
	i := int(binary.BigEndian.Uint16(p) - c.id)
	if i >= n || c.replies[i] != nil {
		return false
	}
	q := c.queries[i]
	// end of the question section; too short if a label contains a zero byte, which is acceptable
	// here
	end := 12 + bytes.IndexByte(q[12:], 0) + 5
	if binary.BigEndian.Uint16(p[4:]) > 0 && (len(p) < end || !bytes.EqualFold(p[12:end], q[12:end])) {
		return false // a late reply to an earlier question
	}
	c.bufs[i] = append(c.bufs[i][:0], p...)
	c.replies[i] = c.bufs[i]
	return true
}

// queryTCP repeats the selected ones of n questions over TCP. Without a new reply, the previous one
// is kept.
func (c *client) queryTCP(n int, selected func(i int) bool) {
	var unanswered []int
	for i := range n {
		if selected(i) {
			unanswered = append(unanswered, i)
		}
	}
	c.stats.tcp.Add(uint64(len(unanswered)))
	for idle := 0; len(unanswered) > 0 && idle < maxTries; {
		left, err := c.exchangeTCP(unanswered)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return // the server is reachable but does not reply
		}
		if len(left) == len(unanswered) {
			idle++
		}
		unanswered = left
	}
}

// exchangeTCP sends questions over one connection and reads the replies until all have arrived or
// the connection breaks. It returns the unanswered questions, since some servers accept only a few
// per connection.
func (c *client) exchangeTCP(unanswered []int) ([]int, error) {
	if c.tcp == nil {
		dialer := net.Dialer{Timeout: c.timeout}
		if c.from.IsValid() {
			dialer.LocalAddr = net.TCPAddrFromAddrPort(netip.AddrPortFrom(c.from, 0))
		}
		conn, err := dialer.Dial("tcp", c.addr)
		if err != nil {
			return unanswered, err
		}
		c.tcp = conn
	}

	_ = c.tcp.SetDeadline(time.Now().Add(maxTries * c.timeout))
	var out []byte
	for _, i := range unanswered {
		out = binary.BigEndian.AppendUint16(out, uint16(len(c.queries[i])))
		out = append(out, c.queries[i]...)
	}
	if _, err := c.tcp.Write(out); err != nil {
		c.closeTCP()
		return unanswered, err
	}

	for len(unanswered) > 0 {
		p, err := readTCP(c.tcp)
		if err != nil {
			c.closeTCP()
			return unanswered, err
		}

		for k, i := range unanswered {
			if len(p) < 12 || binary.BigEndian.Uint16(p) != c.id+uint16(i) {
				continue
			}
			c.replies[i] = p
			unanswered = append(unanswered[:k], unanswered[k+1:]...)
			break
		}
	}
	return unanswered, nil
}

func readTCP(conn net.Conn) ([]byte, error) {
	var size [2]byte
	if _, err := io.ReadFull(conn, size[:]); err != nil {
		return nil, err
	}
	p := make([]byte, binary.BigEndian.Uint16(size[:]))
	_, err := io.ReadFull(conn, p)
	return p, err
}
