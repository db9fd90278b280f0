package signin

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/boombuler/barcode/qr"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/auth/accounts"
	"github.com/eider-dns/eider/cluster/auth/tokens"
)

// factorTimeout limits a change of a second factor. It includes the check of the password, which takes seconds on a
// slow or busy host.
const factorTimeout = 30 * time.Second

// factorEnrollment contains the secret of a new second factor.
type factorEnrollment struct {
	tokens.Enrolment
	QR []string `json:"qr"` // QR code of the URL: a string for each row, with 1 for dark modules and 0 for light ones
}

type factorBody = accounts.FactorProof

// recoveryCodes replace the second factor if the device is lost. Each code works once.
type recoveryCodes struct {
	Codes []string `json:"paper"`
}

// requirePassword returns an error for callers that did not sign in with a password.
func requirePassword(c *endpoint.Call) error {
	if _, ok := c.Admin.UserOf(c.Caller); !ok {
		return endpoint.Errorf(http.StatusForbidden, "a second factor requires a password, and %s signed in without one", c.Caller.Who)
	}
	return nil
}

func getFactor(c *endpoint.Call) error {
	if err := requirePassword(c); err != nil {
		return err
	}
	enrollment, err := c.Admin.NewFactor(c.Caller)
	if err != nil {
		return err
	}
	code, err := qr.Encode(enrollment.URL, qr.M, qr.Auto)
	if err != nil {
		return err
	}
	out := factorEnrollment{Enrolment: enrollment}
	size := code.Bounds()
	for y := size.Min.Y; y < size.Max.Y; y++ {
		row := make([]byte, 0, size.Dx())
		for x := size.Min.X; x < size.Max.X; x++ {
			module := byte('0')
			if dark, _, _, _ := code.At(x, y).RGBA(); dark == 0 {
				module = '1'
			}
			row = append(row, module)
		}
		out.QR = append(out.QR, string(row))
	}
	return c.WriteJSON(http.StatusOK, out)
}

func postFactor(c *endpoint.Call) error {
	if err := requirePassword(c); err != nil {
		return err
	}
	var in factorBody
	if err := c.ReadJSON(&in); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(passwordContext(c, c.Caller.User), factorTimeout)
	defer cancel()
	codes, session, err := c.Admin.SetFactor(ctx, c.Caller, in)
	if err != nil {
		return credentialError(err)
	}
	setSessionCookie(c, session)
	return c.WriteJSON(http.StatusOK, recoveryCodes{codes})
}

func removeFactor(c *endpoint.Call) error {
	if err := requirePassword(c); err != nil {
		return err
	}
	var in factorBody
	if err := c.ReadJSON(&in); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(passwordContext(c, c.Caller.User), factorTimeout)
	defer cancel()
	session, err := c.Admin.DisableFactor(ctx, c.Caller, in)
	if err != nil {
		return credentialError(err)
	}
	setSessionCookie(c, session)
	return c.NoContent()
}

// credentialError returns the HTTP error for a failed change of a password or second factor. It
// replaces status 401, which would end the session.
func credentialError(err error) error {
	err = signInError(err)
	if httpErr, ok := errors.AsType[*endpoint.Error](err); ok && httpErr.Status == http.StatusUnauthorized {
		httpErr.Status = http.StatusForbidden
		httpErr.Text = httpErr.Detail
	}
	return err
}
