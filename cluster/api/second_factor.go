package api

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/boombuler/barcode/qr"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/tokens"
)

// factorEnrollment contains the secret of a new second factor.
type factorEnrollment struct {
	tokens.Enrolment
	QR []string `json:"qr"` // QR code of the URL: a string for each row, with 1 for dark modules and 0 for light ones
}

type factorBody = admin.FactorProof

// recoveryCodes replace the second factor if the device is lost. Each code works once.
type recoveryCodes struct {
	Paper []string `json:"paper"`
}

// requirePassword returns an error for callers that did not sign in with a password.
func (c *call) requirePassword() error {
	if _, ok := c.s.admin.Person(c.caller); !ok {
		return httpErrorf(http.StatusForbidden, "a second factor requires a password, and %s signed in without one", c.caller.Who)
	}
	return nil
}

func (s *Server) getFactor(c *call) error {
	if err := c.requirePassword(); err != nil {
		return err
	}
	enrollment, err := c.s.admin.NewFactor(c.caller)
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
	return c.writeJSON(http.StatusOK, out)
}

func (s *Server) postFactor(c *call) error {
	if err := c.requirePassword(); err != nil {
		return err
	}
	var in factorBody
	if err := c.readJSON(&in); err != nil {
		return err
	}
	ctx, cancel := c.writeContext()
	defer cancel()
	codes, session, err := c.s.admin.SetFactor(ctx, c.caller, in)
	if err != nil {
		return credentialError(err)
	}
	c.setSessionCookie(session)
	return c.writeJSON(http.StatusOK, recoveryCodes{codes})
}

func (s *Server) removeFactor(c *call) error {
	if err := c.requirePassword(); err != nil {
		return err
	}
	var in factorBody
	if err := c.readJSON(&in); err != nil {
		return err
	}
	ctx, cancel := c.writeContext()
	defer cancel()
	session, err := c.s.admin.DropFactor(ctx, c.caller, in)
	if err != nil {
		return credentialError(err)
	}
	c.setSessionCookie(session)
	return c.noContent()
}

// credentialError returns the HTTP error for a failed change of a password or second factor. It
// replaces status 401, which would end the session.
func credentialError(err error) error {
	err = signInError(err)
	var httpErr *httpError
	if errors.As(err, &httpErr) && httpErr.status == http.StatusUnauthorized {
		httpErr.status, httpErr.text = http.StatusForbidden, strings.TrimPrefix(httpErr.text, "Unauthorized: ")
	}
	return err
}

func removeLostFactor(ctx context.Context, c *call, _ noBody) (admin.Changed, error) {
	res, err := c.s.admin.ForgetFactor(ctx, c.r.PathValue("name"))
	return admin.Changed{Index: res.Index}, err
}
