package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eider-conformance/gen"
	"github.com/eider-dns/eider/cmd/eider-conformance/peer"
)

// liveZone is a zone that Eider signs.
type liveZone struct {
	family *gen.Family
	zone   *gen.Zone
	file   string // zone file for the peers, with Eider's signed result

	serial  uint32 // serial of that file
	refused string // reason why Eider refused to sign
	defect  string // defect found in the zone
}

// signConcurrency is the number of zones that are signed and changed at once, so that their changes
// share log entries.
const signConcurrency = 16

// sign makes Eider sign and then change the zones, and writes the results for the peers.
func (r *runner) sign(e *peer.Eider, zones []*liveZone) error {
	errs := make([]error, len(zones))
	slots := make(chan struct{}, signConcurrency)
	var wg sync.WaitGroup
	for i, l := range zones {
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			errs[i] = l.sign(r.o.seed, e)
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// findResigned records the families in which a serial has changed. Eider may renew a signature at
// any time.
func (s *serverSet) findResigned() error {
	s.resigned = make(map[int]bool)
	for _, l := range s.live {
		serial, err := s.eider.Serial(l.zone.Apex)
		if err != nil {
			return err
		}
		if serial != l.serial {
			s.resigned[l.family.Number] = true
		}
	}
	return nil
}

// policy returns the value of the zone setting dnssec that corresponds to s.
func policy(s *gen.Signing) string {
	words := []string{"on", "validity=365d"} // so that few signatures are renewed during the run
	if s.Algorithm == dns.ED25519 {
		words = append(words, "ed25519")
	}
	switch {
	case s.NSEC3 && s.OptOut:
		words = append(words, "nsec3-optout")
	case s.NSEC3:
		words = append(words, "nsec3")
	}
	return strings.Join(words, ",")
}

func (l *liveZone) sign(seed uint64, e *peer.Eider) error {
	if err := e.Sign(l.zone.Apex, policy(l.zone.Sign)); err != nil {
		l.refused = err.Error()
	}
	if err := l.change(rand.New(rand.NewPCG(seed, uint64(l.family.Number))), e); err != nil {
		l.defect = "a change is refused: " + err.Error()
	}
	rrs, err := e.Transfer(l.zone.Apex)
	if err != nil {
		return err
	}
	l.serial = rrs[0].(*dns.SOA).Serial
	text := gen.Text(rrs)
	if err := os.WriteFile(l.file, []byte(text), 0o644); err != nil {
		return err
	}
	if l.defect == "" {
		l.defect = l.diffContent(rrs)
	}
	if l.defect == "" && l.refused == "" {
		l.defect = l.verify(text)
	}
	return nil
}

// change applies the zone's changes as a random mix of lines, transactions and UPDATEs.
func (l *liveZone) change(rng *rand.Rand, e *peer.Eider) error {
	for list := l.zone.Changes(); len(list) > 0; {
		n := min(len(list), 1+rng.IntN(12))
		part := list[:n]
		list = list[n:]
		lines := []string{}
		removed := []dns.RR{}
		added := []dns.RR{}
		needsUpdate := false
		for _, c := range part {
			lines = append(lines, c.String())
			if c.Add {
				added = append(added, c.RR)
			} else {
				removed = append(removed, c.RR)
			}
			needsUpdate = needsUpdate || l.inChildZone(c.RR.Header().Name)
		}
		var err error
		switch method := rng.IntN(3); {
		case method == 0 || needsUpdate:
			err = e.Update(l.zone.Apex, removed, added)
		case method == 1:
			err = e.Lines(slices.Concat([]string{"BEGIN"}, lines, []string{"COMMIT"})...)
		default:
			err = e.Lines(lines...)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// inChildZone reports whether name belongs to a child zone. A line would change that zone, whereas
// an UPDATE names its zone.
func (l *liveZone) inChildZone(name string) bool {
	return slices.ContainsFunc(l.family.Zones, func(z *gen.Zone) bool {
		return len(z.Apex) > len(l.zone.Apex) && dns.IsSubDomain(z.Apex, name)
	})
}

// diffContent describes the first difference between rrs and the expected records, ignoring the SOA
// and DNSSEC records. It returns "" if there is none.
func (l *liveZone) diffContent(rrs []dns.RR) string {
	lines := func(rrs []dns.RR) (list []string) {
		for _, rr := range rrs {
			switch rr.Header().Rrtype {
			case dns.TypeSOA, dns.TypeRRSIG, dns.TypeNSEC, dns.TypeNSEC3, dns.TypeNSEC3PARAM, dns.TypeDNSKEY, dns.TypeCDS, dns.TypeCDNSKEY:
				continue
			}
			list = append(list, strings.ToLower(gen.Line(normalize(rr))))
		}
		slices.Sort(list)
		return list
	}
	got := lines(rrs)
	want := lines(l.zone.Plain)
	for _, line := range got {
		if !slices.Contains(want, line) {
			return "unexpected record: " + line
		}
	}
	for _, line := range want {
		if !slices.Contains(got, line) {
			return "missing record: " + line
		}
	}
	return ""
}

// normalize packs and unpacks a record, since a byte has several presentation formats.
func normalize(rr dns.RR) dns.RR {
	wire := make([]byte, dns.Len(rr)+1)
	if n, err := dns.PackRR(rr, wire, 0, nil, false); err == nil {
		if same, _, err := dns.UnpackRR(wire[:n], 0); err == nil {
			return same
		}
	}
	return rr
}

// verifiers check a signed zone file. A command with arguments gets the apex before the file name.
var verifiers = []struct {
	command []string
	ignore  func(zone, out string) bool // reports whether a failure is unrelated to signing
}{
	{[]string{"dnssec-verify", "-q", "-z", "-o"}, func(string, string) bool { return false }},
	{[]string{"ldns-verify-zone"}, func(zone, out string) bool {
		// It treats even an escaped @ as the origin.
		return strings.Contains(out, "could not parse the RR") || strings.Contains(zone, `\064`)
	}},
	{[]string{"kzonecheck", "-d", "on", "-o"}, func(zone, out string) bool {
		_, kinds, ok := strings.Cut(out, "Error summary:\n") // one line per kind of error
		for line := range strings.Lines(kinds) {
			isUnrelated := strings.TrimSpace(line) == "" || strings.Contains(line, "missing glue record")
			// Knot misorders names with zero bytes (see diff.Rules).
			isMisordered := strings.Contains(line, "inconsistent NSEC(3) chain") && strings.Contains(zone, `\000`)
			ok = ok && (isUnrelated || isMisordered)
		}
		return ok || strings.Contains(out, "failed to run semantic checks") // it cannot parse some names
	}},
}

// verify runs the installed verifiers and returns the first failure, or "".
func (l *liveZone) verify(text string) string {
	for _, v := range verifiers {
		program, err := exec.LookPath(v.command[0])
		if err != nil {
			continue
		}
		args := slices.Clone(v.command[1:])
		if len(args) > 0 {
			args = append(args, l.zone.Apex)
		}
		if out, err := exec.Command(program, append(args, l.file)...).CombinedOutput(); err != nil && !v.ignore(text, string(out)) {
			return fmt.Sprintf("%s: %v: %s", v.command[0], err, out)
		}
	}
	return ""
}
