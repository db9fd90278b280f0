package api

import (
	"context"
	"errors"
	"net/http"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/nameserver/signer"
	"github.com/eider-dns/eider/store/record"
)

// stateUnsigned is the state of zones that the cluster does not sign.
const stateUnsigned = "unsigned"

// getSigning responds with the DNSSEC status of a zone, the next step, and the DS records for the
// parent zone.
func (s *Server) getSigning(c *call) error {
	view, z, err := c.openZone()
	if err != nil {
		return err
	}
	view.Close()
	return c.signing(z)
}

func (c *call) signing(z record.Zone) error {
	signed, err := c.s.admin.Signing(z.Apex)
	if errors.Is(err, signer.ErrNotSigned) {
		signed.Zone, signed.Serial, signed.State, err = z.Apex.String(), z.Serial, stateUnsigned, nil
	}
	if err != nil {
		return err
	}
	return c.writeJSON(http.StatusOK, signed)
}

func (s *Server) getSigningNeeds(c *call) error {
	return c.writeJSON(http.StatusOK, c.s.admin.SigningNeeds())
}

func (s *Server) getSigningCheck(c *call) error {
	view, z, err := c.openZone()
	if err != nil {
		return err
	}
	view.Close()
	report, err := c.s.admin.CheckSigning(z.Apex)
	if err != nil {
		return err
	}
	return c.writeJSON(http.StatusOK, report)
}

// changeKeys decodes the body into in, performs act, and responds with the resulting DNSSEC status.
func (c *call) changeKeys(in any, act func(ctx context.Context, apex record.Name) error) error {
	if err := c.readJSON(in); err != nil {
		return err
	}
	view, z, err := c.openZone()
	if err != nil {
		return err
	}
	view.Close()
	ctx, cancel := context.WithTimeout(c.r.Context(), writeWait)
	defer cancel()
	if err := act(ctx, z.Apex); err != nil {
		return changeError(err)
	}
	return c.signing(z)
}

func (s *Server) postRollKeys(c *call) error {
	var roll admin.KeyRoll
	return c.changeKeys(&roll, func(ctx context.Context, apex record.Name) error {
		return c.s.admin.RollKeys(ctx, c.caller, apex, roll)
	})
}

func (s *Server) postDSSeen(c *call) error {
	var seen admin.DSSeen
	return c.changeKeys(&seen, func(ctx context.Context, apex record.Name) error {
		return c.s.admin.SawDS(ctx, c.caller, apex, seen)
	})
}
