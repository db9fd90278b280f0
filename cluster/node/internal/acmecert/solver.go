package acmecert

import (
	"context"
	"fmt"
	"strings"

	"github.com/mholt/acmez/v3/acme"
)

// solver answers the DNS-01 challenges of one order (RFC 8555, section 8.4).
type solver struct {
	zone      Zone
	report    func(step string)
	hasWaited bool
	lacking   []string
}

// Present implements acmez.Solver.
func (s *solver) Present(ctx context.Context, c acme.Challenge) error {
	s.hasWaited = false
	return s.zone.Add(ctx, c.Identifier.Value, c.DNS01KeyAuthorization())
}

// Wait implements acmez.Waiter. It continues without servers that lag: the CA may not query them, and
// a failed secondary must not let the certificate expire.
func (s *solver) Wait(ctx context.Context, _ acme.Challenge) error {
	if !s.hasWaited {
		s.report("waiting for nodes and secondaries to serve the challenge")
		s.lacking = s.zone.Wait(ctx)
		s.hasWaited = true
		s.report("waiting for the CA to validate the challenge")
	}
	return ctx.Err()
}

// CleanUp implements acmez.Solver. The Manager removes all records in one change after the order.
func (*solver) CleanUp(context.Context, acme.Challenge) error { return nil }

// explain adds the servers that lacked the challenge to the error of an order.
func (s *solver) explain(err error) error {
	if len(s.lacking) == 0 {
		return err
	}
	return fmt.Errorf("%s (the challenge had not reached %s)", describe(err), strings.Join(s.lacking, ", "))
}
