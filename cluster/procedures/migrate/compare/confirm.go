package compare

import (
	"context"
	"fmt"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cluster/procedures/migrate/compare/reply"
	"github.com/eider-dns/eider/store/util/sleep"
)

// retryPause is the time between checks of zones with different serials.
const retryPause = time.Second

// compare sends questions to both servers, and repeats those with different replies.
func (w *worker) compare(ctx context.Context, list []Question) error {
	w.query(list)
	if ctx.Err() != nil {
		return nil // the replies may be incomplete
	}
	var differing []Question
	for i := range list {
		if d := w.compareReplies(list, i); d.Cause.Counts() {
			differing = append(differing, list[i])
		} else {
			_ = w.comparison.differences.add(d) // cannot fail, since the callback is not called for these
		}
	}
	w.comparison.questions.Add(uint64(len(list) - len(differing)))
	if err := w.checkAvailability(len(list)); err != nil || len(differing) == 0 {
		return err
	}
	if err := w.comparison.limiter.wait(ctx, len(differing)); err != nil {
		return nil
	}
	if err := w.confirm(ctx, differing); err != nil {
		return err
	}
	w.comparison.questions.Add(uint64(len(differing)))
	return nil
}

// compareReplies compares the replies to one question.
func (w *worker) compareReplies(list []Question, i int) Difference {
	d := Difference{Question: list[i]}
	old := w.old.replies[i]
	new := w.new.replies[i]
	if old == nil || new == nil {
		if old != nil || new != nil {
			d.Cause = NoReply
		} else {
			d.Cause = Unanswered
		}
	}
	var errs [2]error
	if old != nil {
		d.Old, errs[0] = reply.Parse(old)
	}
	if new != nil {
		d.New, errs[1] = reply.Parse(new)
	}
	switch {
	case d.Cause != "":
	case errs[0] != nil || errs[1] != nil:
		d.Cause = Unreadable
	default:
		v := judge(&d.Question, d.Old, d.New, time.Now())
		d.Cause = v.cause
		d.Detail = v.detail
	}
	return d
}

// checkAvailability returns an error if a server has stopped replying.
func (w *worker) checkAvailability(n int) error {
	for k, a := range []*client{w.old, w.new} {
		unanswered := &w.comparison.unanswered[k]
		for i := range n {
			if a.replies[i] != nil {
				unanswered.Store(0)
				continue
			}
			a.stats.silent.Add(1)
			if unanswered.Add(1) > maxUnanswered {
				return fmt.Errorf("%s (%s) has stopped replying, so the comparison is incomplete", [2]string{"OLD", "NEW"}[k], a.addr)
			}
		}
	}
	return nil
}

// confirm repeats questions with different replies, and counts those that still differ. If the zone
// has different serials on the two servers, the difference is postponed.
func (w *worker) confirm(ctx context.Context, list []Question) error {
	differs := w.requery(ctx, list)
	if len(differs) == 0 || ctx.Err() != nil {
		return nil
	}
	soas := make([]Question, len(differs))
	for i, d := range differs {
		soas[i] = DNSSECQuestion(d.Question.Name, dns.TypeSOA)
	}
	if err := w.comparison.limiter.wait(ctx, len(soas)); err != nil {
		return nil
	}
	w.query(soas)
	for i, d := range differs {
		if d.Cause != NoReply && w.hasTwoSerials(i) && w.comparison.postpone(d) {
			continue
		}
		if err := w.comparison.differences.add(d); err != nil {
			return err
		}
	}
	return nil
}

// requery repeats questions and returns the remaining differences, with their own copy of the
// replies.
func (w *worker) requery(ctx context.Context, list []Question) (differs []Difference) {
	w.query(list)
	if ctx.Err() != nil {
		return nil
	}

	var glue map[int]bool
	for i := range list {
		d := w.compareReplies(list, i)
		if d.Cause == Glue {
			if glue == nil {
				glue = make(map[int]bool)
			}
			glue[i] = true
			continue
		}
		differs = w.collect(differs, d)
	}

	if len(glue) == 0 {
		return differs
	}

	w.queryTCP(len(list), glue) // over TCP, no glue is omitted
	for i := range glue {
		d := w.compareReplies(list, i)
		if d.Cause == "" {
			d.Cause = OmittedGlue
		}
		differs = w.collect(differs, d)
	}
	return differs
}

// collect appends a difference that counts to differs, and adds others to the summary.
func (w *worker) collect(differs []Difference, d Difference) []Difference {
	if !d.Cause.Counts() {
		if d.Cause == "" {
			w.comparison.resolved.Add(1)
		}
		_ = w.comparison.differences.add(d)
		return differs
	}
	return append(differs, d.clone())
}

// hasTwoSerials reports whether the replies to a SOA question show different serials of the same
// zone.
func (w *worker) hasTwoSerials(i int) bool {
	var found [2][]reply.Record
	for k, p := range [][]byte{w.old.replies[i], w.new.replies[i]} {
		r, err := reply.Parse(p)
		if err != nil {
			return false
		}
		found[k] = findSOA(r.Sections[reply.Answer])
		if found[k] == nil {
			found[k] = findSOA(r.Sections[reply.Authority])
		}
	}
	if found[0] == nil || found[1] == nil || found[0][0].Name != found[1][0].Name {
		return false
	}
	a := found[0][0].Data
	b := found[1][0].Data
	return len(a) >= soaFixedSize && len(b) >= soaFixedSize && serialOf(a) != serialOf(b)
}

// postpone saves a difference for the end. It returns false if there are too many.
func (c *Comparison) postpone(d Difference) bool {
	c.postponedMu.Lock()
	defer c.postponedMu.Unlock()
	if len(c.postponed) == maxPostponed {
		return false
	}
	c.postponed = append(c.postponed, d)
	return true
}

// retryPostponed repeats the postponed questions until the zones have the same serials or the time
// is up. Remaining differences are counted.
func (w *worker) retryPostponed(ctx context.Context) error {
	c := w.comparison
	for end := time.Now().Add(c.options.Settle); len(c.postponed) > 0; {
		isLastTry := !time.Now().Before(end)
		list := c.postponed
		c.postponed = nil

		for len(list) > 0 {
			n := min(len(list), w.maxBatch)
			if err := c.limiter.wait(ctx, n); err != nil {
				c.postponed = append(c.postponed, list...)
				return err
			}

			questions := make([]Question, n)
			for i := range questions {
				questions[i] = list[i].Question
			}
			for _, d := range w.requery(ctx, questions) {
				if !isLastTry {
					c.postponed = append(c.postponed, d)
				} else if err := c.differences.add(d); err != nil {
					return err
				}
			}
			list = list[n:]
		}

		if len(c.postponed) == 0 {
			return nil
		}
		if !sleep.For(ctx, min(retryPause, max(0, time.Until(end)))) {
			return context.Cause(ctx)
		}
	}
	return nil
}
