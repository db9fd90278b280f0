// Package questions provides questions for comparing two nameservers: from captures, logs, lists,
// and the content of zones.
//
// It implements the file formats and does not communicate with servers: questions are passed to a
// function of the caller.
package questions

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"sync"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cluster/procedures/migrate/compare"
	"github.com/eider-dns/eider/cluster/procedures/migrate/compare/reply"
	"github.com/eider-dns/eider/store/record"
)

// Put processes a question. An error stops reading.
type Put func(compare.Question) error

// Skipped counts skipped input by reason. It is safe for concurrent use.
type Skipped struct {
	mu     sync.Mutex
	counts map[string]uint64
}

func (s *Skipped) add(reason string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.counts == nil {
		s.counts = make(map[string]uint64)
	}
	s.counts[reason]++
}

// Counts returns the number of skipped messages or lines by reason.
func (s *Skipped) Counts() map[string]uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.counts)
}

// Reasons for skipping input. They are keys in the JSON output of `eider compare`, so they must not
// change.
const (
	skipNotQuery   = "no queries, as UPDATE and NOTIFY"
	skipOtherClass = "about the server (class CH) or of other classes"
	skipTransfer   = "zone transfers"
	skipIncomplete = "cut short, fragments or no DNS"
	skipNoQuestion = "lines of a log without a question"
)

var skippedNouns = map[string]string{
	skipNotQuery:   "non-query message",
	skipOtherClass: "non-IN query",
	skipTransfer:   "zone transfer",
	skipIncomplete: "incomplete or non-DNS packet",
	skipNoQuestion: "unrelated log line",
}

// SkippedNoun returns the singular noun for input that was skipped for a reason, which is a key of
// [Skipped.Counts].
func SkippedNoun(reason string) string { return skippedNouns[reason] }

// Read reads questions and detects the format: a capture (pcap, pcapng), dnstap, the output of
// `eider tail`, a query log of BIND, or lines with a name and a type. The input may be compressed
// with gzip.
func Read(r io.Reader, skipped *Skipped, put Put) error {
	br := bufio.NewReaderSize(r, 1<<16)
	head, err := br.Peek(4) // not more, since a live source may pause before the next question
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	switch {
	case len(head) == 0:
		return errors.New("the input is empty")
	case bytes.HasPrefix(head, []byte{0x1f, 0x8b}):
		z, err := gzip.NewReader(br)
		if err != nil {
			return err
		}
		return Read(z, skipped, put)
	case len(head) < 4:
	case isPcap(head):
		return readPcap(br, skipped, put)
	case binary.BigEndian.Uint32(head) == blockSection:
		return readPcapng(br, skipped, put)
	case binary.BigEndian.Uint32(head) == 0: // a control frame
		return readDnstap(br, skipped, put)
	}
	return readText(br, skipped, put)
}

// Source returns a source for compare.Comparison.Run that reads r. If ctx ends first, it closes r,
// even during a read. Otherwise the caller must close r.
func Source(r io.ReadCloser, name string, skipped *Skipped) compare.Source {
	return func(ctx context.Context, put func(compare.Question) error) error {
		// The reader may outlive this call, after which put must not be used.
		var putting sync.Mutex
		putUntilDone := func(q compare.Question) error {
			putting.Lock()
			defer putting.Unlock()
			if err := ctx.Err(); err != nil {
				return err
			}
			return put(q)
		}

		done := make(chan error, 1)
		go func() { done <- Read(r, skipped, putUntilDone) }()

		select {
		case <-ctx.Done():
			putting.Lock()
			defer putting.Unlock()
			_ = r.Close() // a read from a terminal continues regardless
			return nil
		case err := <-done:
			if err != nil && ctx.Err() == nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			return nil
		}
	}
}

// readMessage passes on the question of a captured message. Replies are ignored and not counted as
// skipped.
func readMessage(p []byte, skipped *Skipped, put Put) error {
	if len(p) > 2 && p[2]&0x80 != 0 {
		return nil
	}
	q, reason := parse(p)
	if reason != "" {
		skipped.add(reason)
		return nil
	}
	return put(q)
}

// parse returns the question of a query or of its reply, or a reason for skipping the message.
func parse(p []byte) (q compare.Question, reason string) {
	if len(p) < 12 {
		return q, skipIncomplete
	}
	if p[2]>>3&15 != dns.OpcodeQuery {
		return q, skipNotQuery
	}
	name, n, err := record.NameFromWire(p[12:])
	end := 12 + n
	if err != nil || end+4 > len(p) || binary.BigEndian.Uint16(p[4:]) != 1 {
		return q, skipIncomplete
	}
	q = compare.Question{
		Name:  name,
		Type:  binary.BigEndian.Uint16(p[end:]),
		Flags: binary.BigEndian.Uint16(p[2:]) & (reply.RD | reply.AD | reply.CD),
	}
	switch {
	case binary.BigEndian.Uint16(p[end+2:]) != dns.ClassINET:
		return q, skipOtherClass
	case q.Type == dns.TypeAXFR || q.Type == dns.TypeIXFR:
		return q, skipTransfer
	case binary.BigEndian.Uint16(p[10:]) == 0: // no EDNS
		return q, ""
	}
	r, err := reply.Parse(p)
	if err != nil {
		return q, skipIncomplete
	}
	q.EDNS = r.EDNS
	q.DO = r.DO
	q.Size = r.Room
	return q, ""
}
