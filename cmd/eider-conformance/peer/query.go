package peer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/miekg/dns"
)

const (
	window           = 32 // maximum number of outstanding queries
	retryTimeout     = 700 * time.Millisecond
	tries            = 6
	maxDials         = 20
	hangTimeouts     = 4                      // consecutive timeouts after which a server is considered hung
	malformedTimeout = 400 * time.Millisecond // wait for the response to a malformed packet
	malformedTries   = 2
	malformedWindow  = 128 // maximum number of outstanding malformed packets
)

func soa(apex string) []byte {
	var m dns.Msg
	m.SetQuestion(apex, dns.TypeSOA)
	m.RecursionDesired = false
	p, err := m.Pack()
	if err != nil {
		panic(fmt.Sprintf("%q: %v", apex, err)) // callers pass valid names
	}
	return p
}

// SOA reports for each zone whether the server has loaded it.
func (s *Server) SOA(zones []Zone) ([]bool, error) {
	packets := make([][]byte, len(zones))
	for i, z := range zones {
		packets[i] = soa(z.Apex)
	}
	replies, err := s.Ask(packets, false)
	if err != nil {
		return nil, err
	}

	loaded := make([]bool, len(zones))
	for i, r := range replies {
		var m dns.Msg
		if m.Unpack(r) != nil || len(m.Answer) == 0 {
			continue
		}

		// A DNAME in a parent zone may redirect the query.
		loaded[i] = m.Authoritative && m.Answer[0].Header().Rrtype == dns.TypeSOA
	}
	return loaded, nil
}

// Ask sends the queries and returns their responses, nil where there was none. It overwrites the
// message IDs in packets.
func (s *Server) Ask(packets [][]byte, tcp bool) ([][]byte, error) {
	if tcp {
		return s.askTCP(packets)
	}

	conn, err := net.Dial("udp", s.Addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()

	replies := make([][]byte, len(packets))
	tried := make([]uint8, len(packets))
	pending := make([]int, 0, window)
	buf := make([]byte, 65536)
	quiet := 0 // timeouts since the last response

	for next := 0; next < len(packets) || len(pending) > 0; {
		var err error
		for len(pending) < window && next < len(packets) && err == nil {
			pending = append(pending, next)
			err = s.send(conn, packets, next, tried)
			next++
		}

		n := 0
		if err == nil {
			_ = conn.SetReadDeadline(time.Now().Add(retryTimeout))
			n, err = conn.Read(buf)
		}
		quiet++
		if err == nil {
			quiet = 0
		}

		switch {
		case errors.Is(err, os.ErrDeadlineExceeded) && quiet == hangTimeouts && s.revive != nil:
			if err := s.retrySingly(conn, packets, pending, replies, buf, true); err != nil {
				return nil, err
			}
			pending = pending[:0]
			quiet = 0
			continue
		case errors.Is(err, os.ErrDeadlineExceeded):
			again := pending[:0]
			for _, i := range pending {
				if tried[i] < tries {
					again = append(again, i)
					_ = s.send(conn, packets, i, tried) // the next read reports the error
				}
			}
			pending = again
			continue
		case errors.Is(err, syscall.ECONNREFUSED): // one of the pending queries crashed it
			if err := s.retrySingly(conn, packets, pending, replies, buf, false); err != nil {
				return nil, err
			}
			pending = pending[:0]
			continue
		case err != nil:
			return nil, fmt.Errorf("%s: %w", s.Name, err)
		}
		pending = matchReply(buf[:n], pending, replies)
	}
	return replies, nil
}

func (s *Server) send(conn net.Conn, packets [][]byte, i int, tried []uint8) error {
	tried[i]++
	binary.BigEndian.PutUint16(packets[i], uint16(i))
	_, err := conn.Write(packets[i])
	return err
}

// matchReply stores p if it answers a pending query, and returns the queries still pending.
func matchReply(p []byte, pending []int, replies [][]byte) []int {
	for k, i := range pending {
		if len(p) >= 12 && uint16(i) == binary.BigEndian.Uint16(p) {
			replies[i] = append([]byte(nil), p...)
			return append(pending[:k], pending[k+1:]...)
		}
	}
	return pending
}

// retrySingly resends the pending queries one by one after the server crashed or hung. The query
// that causes it again gets no response.
func (s *Server) retrySingly(conn net.Conn, packets [][]byte, pending []int, replies [][]byte, buf []byte, hangs bool) error {
	if err := s.restart(hangs); err != nil {
		return err
	}
	for _, i := range pending {
		for try := 0; try < 3 && replies[i] == nil; try++ {
			_, err := conn.Write(packets[i])
			for err == nil && replies[i] == nil {
				_ = conn.SetReadDeadline(time.Now().Add(retryTimeout))
				var n int
				if n, err = conn.Read(buf); err == nil {
					matchReply(buf[:n], []int{i}, replies)
				}
			}
			refused := errors.Is(err, syscall.ECONNREFUSED)
			if refused || (replies[i] == nil && try == 2) {
				if err := s.restart(!refused); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// restart waits until a crashed or hung server answers again.
func (s *Server) restart(hangs bool) error {
	if s.revive == nil {
		return fmt.Errorf("%s stopped listening: %w", s.Name, syscall.ECONNREFUSED)
	}
	return s.revive(hangs)
}

func (s *Server) askTCP(packets [][]byte) ([][]byte, error) {
	replies := make([][]byte, len(packets))
	var conn net.Conn
	defer func() {
		if conn != nil {
			_ = conn.Close()
		}
	}()

	fails := 0
	step := window / 2
	dials := 0
	for from := 0; from < len(packets); {
		if conn == nil {
			c, err := net.DialTimeout("tcp", s.Addr, 5*time.Second)
			if err != nil && dials < maxDials {
				dials++
				if err = s.restart(false); err == nil {
					continue
				}
			}
			if err != nil {
				return nil, fmt.Errorf("%s over TCP: %w", s.Name, err)
			}
			conn = c
			dials = 0
		}

		to := min(from+step, len(packets))
		if err := exchange(conn, packets[from:to], replies[from:to], from); err != nil {
			_ = conn.Close()
			conn = nil
			fails++
			switch {
			case step > 1: // find the query that the server rejects
				step = 1
				fails = 0
			case fails > tries/2:
				fails = 0
				from = to
			}
			continue
		}

		fails = 0
		from = to
		if from%(window/2) == 0 {
			step = window / 2
		}
	}
	return replies, nil
}

// exchange pipelines packets over conn and reads as many responses, in any order.
func exchange(conn net.Conn, packets, replies [][]byte, number int) error {
	_ = conn.SetDeadline(time.Now().Add(10 * time.Second))

	var out []byte
	for i, p := range packets {
		binary.BigEndian.PutUint16(p, uint16(number+i))
		out = binary.BigEndian.AppendUint16(out, uint16(len(p)))
		out = append(out, p...)
	}
	if _, err := conn.Write(out); err != nil {
		return err
	}

	for range packets {
		var size [2]byte
		if _, err := io.ReadFull(conn, size[:]); err != nil {
			return err
		}
		p := make([]byte, binary.BigEndian.Uint16(size[:]))
		if _, err := io.ReadFull(conn, p); err != nil {
			return err
		}
		if len(p) >= 12 {
			if i := int(binary.BigEndian.Uint16(p) - uint16(number)); i < len(packets) {
				replies[i] = p
			}
		}
	}
	return nil
}

// SendMalformed sends packets that may get no response, each from its own socket.
func (s *Server) SendMalformed(packets [][]byte) ([][]byte, error) {
	replies := make([][]byte, len(packets))
	errs := make(chan error, len(packets))
	slots := make(chan struct{}, malformedWindow)
	for i := range packets {
		slots <- struct{}{}
		go func() {
			defer func() { <-slots }()
			var err error
			replies[i], err = s.sendMalformed(packets[i])
			errs <- err
		}()
	}
	var first error
	for range packets {
		if err := <-errs; err != nil && first == nil {
			first = err
		}
	}
	return replies, first
}

func (s *Server) sendMalformed(packet []byte) ([]byte, error) {
	conn, err := net.Dial("udp", s.Addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	buf := make([]byte, 65536)
	for range malformedTries {
		if _, err := conn.Write(packet); err != nil && !errors.Is(err, syscall.ECONNREFUSED) {
			return nil, fmt.Errorf("%s: %w", s.Name, err)
		}
		_ = conn.SetReadDeadline(time.Now().Add(malformedTimeout))
		if n, err := conn.Read(buf); err == nil {
			return append([]byte(nil), buf[:n]...), nil
		} else if !errors.Is(err, os.ErrDeadlineExceeded) && !errors.Is(err, syscall.ECONNREFUSED) {
			return nil, fmt.Errorf("%s: %w", s.Name, err)
		}
	}
	return nil, nil
}
