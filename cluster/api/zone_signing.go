package api

import (
	"context"
	"errors"
	"net/http"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/record"
)

// stateUnsigned is the state of zones that the cluster does not sign.
const stateUnsigned = "unsigned"

// getSigning responds with the DNSSEC status of a zone, the next step, and the DS records for the
// parent zone.
func getSigning(c *endpoint.Call) error {
	z, err := c.Zone()
	if err != nil {
		return err
	}
	return writeSigningStatus(c, z)
}

func writeSigningStatus(c *endpoint.Call, z record.Zone) error {
	signed, err := c.Admin.SigningStatus(z.Apex)
	if errors.Is(err, signer.ErrNotSigned) {
		signed.Zone = z.Apex.String()
		signed.Serial = z.Serial
		signed.State = stateUnsigned
		err = nil
	}
	if err != nil {
		return err
	}
	return c.WriteJSON(http.StatusOK, signed)
}

func getSigningActions(c *endpoint.Call) error {
	return c.WriteJSON(http.StatusOK, c.Admin.SigningActions())
}

func getSigningCheck(c *endpoint.Call) error {
	z, err := c.Zone()
	if err != nil {
		return err
	}
	report, err := c.Admin.CheckSigning(z.Apex)
	if err != nil {
		return err
	}
	return c.WriteJSON(http.StatusOK, report)
}

// changeKeys decodes the body into in, performs act, and responds with the resulting DNSSEC status.
func changeKeys(c *endpoint.Call, in any, change func(ctx context.Context, apex record.Name) error) error {
	if err := c.ReadJSON(in); err != nil {
		return err
	}
	z, err := c.Zone()
	if err != nil {
		return err
	}
	ctx, cancel := c.WriteContext()
	defer cancel()
	if err := change(ctx, z.Apex); err != nil {
		return endpoint.ChangeError(err)
	}
	return writeSigningStatus(c, z)
}

func postRollKeys(c *endpoint.Call) error {
	var roll client.KeyRoll
	return changeKeys(c, &roll, func(ctx context.Context, apex record.Name) error {
		return c.Admin.RollKeys(ctx, c.Caller, apex, roll)
	})
}

func postDSSeen(c *endpoint.Call) error {
	var seen client.DSSeen
	return changeKeys(c, &seen, func(ctx context.Context, apex record.Name) error {
		return c.Admin.ConfirmDS(ctx, c.Caller, apex, seen)
	})
}
