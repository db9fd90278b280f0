package main

import (
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cmd/eider-conformance/gen"
)

const (
	maxRounds   = 24 // reduction rounds per failure
	maxVariants = 40 // variants served at once
)

// failure is a query with an unexplained difference.
type failure struct {
	query *query
	v     verdict
}

// report minimizes and prints one failure of each class, up to the limit of -failures.
func (r *runner) report(fs []failure) error {
	seen := make(map[string]bool)
	var pick []failure
	for _, f := range fs {
		if c := f.v.class(); !seen[c] {
			seen[c] = true
			pick = append(pick, f)
		}
	}
	for i, f := range pick {
		if i == r.o.failures {
			fmt.Fprintf(r.log, "and %d more classes\n", len(pick)-i)
			break
		}
		fmt.Fprintf(r.log, "=== seed %d, family %d: %s\n%s\n", r.o.seed, f.query.family.Number, f.query.q, f.v.class())
		small, err := r.shrink(f)
		if err != nil {
			return err
		}
		small.print(r)
	}
	return nil
}

// shrink removes zones, signatures, records and query options as long as the difference remains
// unexplained.
func (r *runner) shrink(f failure) (failure, error) {
	best := f
	keep := f.query.family.All(f.query.q)
	for round, chunks := 0, 4; round < maxRounds; round++ {
		steps := reductions(keep, chunks)
		found, results, err := r.tryReductions(f, keep, steps)
		if err != nil {
			return best, err
		}

		switch {
		case len(found) > 0:
			keep = found[len(found)-1]
			best = results[len(found)-1]
		case chunks >= maxVariants && len(steps) <= maxVariants:
			return best, nil // no single element can be removed
		default:
			chunks *= 3
		}
	}
	return best, nil
}

// reduction removes a part of a test case.
type reduction func(gen.Keep) gen.Keep

// reductions returns the candidates: removing a zone, its signing, a query option, or one of the
// given number of chunks of records.
func reductions(k gen.Keep, chunks int) []reduction {
	return slices.Concat(zoneReductions(k), optionReductions(k), recordReductions(k, chunks))
}

// zoneReductions returns the candidates that remove a zone or simplify its signing.
func zoneReductions(k gen.Keep) (steps []reduction) {
	left := 0
	for _, z := range k.Zones {
		if !z.Gone {
			left++
		}
	}

	for i, z := range k.Zones {
		if z.Gone {
			continue
		}
		if left > 1 {
			steps = append(steps, func(k gen.Keep) gen.Keep { k.Zones[i].Gone = true; return k })
		}
		if !z.Unsigned {
			steps = append(steps, func(k gen.Keep) gen.Keep { k.Zones[i].Unsigned = true; return k })
			if !z.Whole {
				steps = append(steps, func(k gen.Keep) gen.Keep { k.Zones[i].Whole = true; return k })
			}
		}
	}
	return steps
}

// optionReductions returns the candidates that simplify the query.
func optionReductions(k gen.Keep) (steps []reduction) {
	for _, change := range []func(*gen.Question){
		func(q *gen.Question) {
			q.RD = false
			q.CD = false
			q.AD = false
		},
		func(q *gen.Question) { q.DO = false },
		func(q *gen.Question) {
			q.EDNS = false
			q.DO = false
			q.Size = 0
		},
		func(q *gen.Question) { q.TCP = true },
	} {
		q := k.Q
		change(&q)
		if q != k.Q {
			steps = append(steps, func(k gen.Keep) gen.Keep { change(&k.Q); return k })
		}
	}
	return steps
}

// recordReductions divides the records of all zones into chunks, and returns the candidates that
// remove one of them.
func recordReductions(k gen.Keep, chunks int) (steps []reduction) {
	all := 0
	for _, z := range k.Zones {
		if !z.Gone {
			all += len(z.Records)
		}
	}

	size := max(1, (all+chunks-1)/chunks)
	for from := 0; from < all; from += size {
		gone := make([][]int, len(k.Zones))
		at := 0
		for i, z := range k.Zones {
			if z.Gone {
				continue
			}
			for _, n := range z.Records {
				if at >= from && at < from+size {
					gone[i] = append(gone[i], n)
				}
				at++
			}
		}

		steps = append(steps, func(k gen.Keep) gen.Keep {
			for i := range k.Zones {
				k.Zones[i].Records = slices.DeleteFunc(k.Zones[i].Records, func(n int) bool { return slices.Contains(gone[i], n) })
			}
			return k
		})
	}
	return steps
}

// cloneKeep returns a deep copy of k.
func cloneKeep(k gen.Keep) gen.Keep {
	k.Zones = slices.Clone(k.Zones)
	for i := range k.Zones {
		k.Zones[i].Records = slices.Clone(k.Zones[i].Records)
	}
	return k
}

// tryReductions tests each reduction separately, then the successful ones cumulatively. The last
// element of found is the smallest variant that still fails.
func (r *runner) tryReductions(f failure, k gen.Keep, steps []reduction) (found []gen.Keep, results []failure, err error) {
	if len(steps) > maxVariants {
		steps = steps[:maxVariants]
	}
	if len(steps) == 0 {
		return nil, nil, nil
	}

	variants := make([]gen.Keep, len(steps))
	for i, s := range steps {
		variants[i] = s(cloneKeep(k))
	}
	failed, fails, err := r.serveVariants(f, variants)
	if err != nil {
		return nil, nil, err
	}

	var worked []reduction
	for i, ok := range failed {
		if ok {
			found = append(found[:0], variants[i])
			results = append(results[:0], fails[i])
			worked = append(worked, steps[i])
		}
	}
	if len(worked) < 2 {
		return found, results, nil
	}

	var together []gen.Keep
	sum := cloneKeep(k)
	for _, s := range worked {
		sum = s(cloneKeep(sum))
		together = append(together, sum)
	}
	if failed, fails, err = r.serveVariants(f, together); err != nil {
		return nil, nil, err
	}

	for i, ok := range failed {
		if ok {
			found = append(found, together[i])
			results = append(results, fails[i])
		}
	}
	return found, results, nil
}

// serveVariants reports for each variant whether it still has an unexplained difference.
func (r *runner) serveVariants(f failure, variants []gen.Keep) (failed []bool, fails []failure, err error) {
	var families []*gen.Family
	var queries []*query
	for i, k := range variants {
		v, q, err := f.query.family.Variant(k, i+1)
		if err != nil {
			return nil, nil, err
		}
		families = append(families, v)
		queries = append(queries, &query{family: v, zones: describeZones(v), q: q})
	}
	s, err := r.serve(families)
	if err != nil {
		return nil, nil, err
	}
	defer s.stop()
	if err := s.sendAll(queries); err != nil {
		return nil, nil, err
	}
	for _, a := range queries {
		v := r.compare(s, a)
		failed = append(failed, v.unexplained())
		fails = append(fails, failure{a, v})
	}
	return failed, fails, nil
}

// print writes the zones, the query and all responses.
func (f failure) print(r *runner) {
	fmt.Fprintf(r.log, "--- query: %s\n--- %s\n", f.query.q, f.v.class())

	for _, z := range f.query.family.Zones {
		how := "unsigned"
		if s := z.Sign; s != nil {
			how = fmt.Sprintf("signed, %+v", *s)
		}
		fmt.Fprintf(r.log, "--- zone %s, %s\n", z.Apex, how)
		for _, rr := range z.Plain {
			fmt.Fprintln(r.log, gen.Line(rr))
		}
		for _, c := range z.Changes() {
			fmt.Fprintln(r.log, "--- after it was signed:", c)
		}
	}

	for i, p := range f.query.replies {
		reply, text := parseReply(p)
		if reply != nil {
			text = reply.Show()
		}
		fmt.Fprintf(r.log, "--- %s\n%s", r.sum.name(i), text)

		if f.query.tcpReplies == nil {
			continue
		}
		reply, text = parseReply(f.query.tcpReplies[i])
		if reply != nil {
			text = reply.Show()
		}
		fmt.Fprintf(r.log, "--- %s, over TCP\n%s", r.sum.name(i), text)
	}
}
