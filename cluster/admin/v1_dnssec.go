package admin

import (
	"context"
	"errors"
	"net/http"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// signerHandler serves a route about the signing of a zone.
type signerHandler = func(s *Server, r *request, apex record.Name) (any, error)

const zoneRequired, zoneOptional = true, false

// withSigner passes the requested zone to a handler, or "" if it is optional and missing.
func withSigner(required bool, next signerHandler) handler {
	return func(s *Server, r *request) (any, error) {
		if s.signingOps.signer == nil {
			return nil, withStatus(http.StatusNotFound, errNoSigner)
		}
		text := r.query.Get("zone")
		if text == "" && !required {
			return next(s, r, "")
		}
		apex, err := zonefile.ParseName(text)
		if err != nil {
			return nil, err
		}
		view := s.reader()
		if view == nil {
			return nil, &StatusError{http.StatusServiceUnavailable, "this node is still starting"}
		}
		_, err = r.zone(view)
		view.Close()
		if err != nil {
			return nil, err
		}
		return next(s, r, apex)
	}
}

// signerResponse returns the response for a result of the Signer.
func signerResponse(result any, err error) (any, error) {
	if errors.Is(err, signer.ErrNotSigned) || errors.As(err, new(*record.Refusal)) {
		return nil, withStatus(http.StatusConflict, err)
	}
	return result, withStatus(http.StatusServiceUnavailable, err)
}

func (s *signingOps) getDNSSEC(_ *request, apex record.Name) (any, error) {
	return signerResponse(s.signer.Status(apex))
}

func (s *signingOps) getDNSSECCheck(_ *request, apex record.Name) (any, error) {
	return signerResponse(s.CheckSigning(apex))
}

// changeSigning returns a handler that passes the request body to change and responds with the
// signing status.
func changeSigning[In any](change func(*Server, context.Context, operator.Caller, record.Name, In) error) signerHandler {
	return func(s *Server, r *request, apex record.Name) (any, error) {
		var in In
		if err := r.decode(&in); err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(r.Context(), s.changeTimeout())
		defer cancel()
		if err := change(s, ctx, r.caller(), apex, in); err != nil {
			return signerResponse(nil, err)
		}
		return s.getDNSSEC(r, apex)
	}
}

func (s *signingOps) postZoneKeys(r *request, apex record.Name) (_ any, err error) {
	var in []client.ZoneKey
	if err := r.decode(&in); err != nil {
		return nil, err
	}
	keys := make([]dnssec.Key, len(in))
	for i := range in {
		if keys[i], err = dnssec.ParsePrivate(in[i].DNSKEY, in[i].Private); err != nil {
			return nil, err
		}
		if role := in[i].Role; role != nil {
			keys[i].Signs = signedBy(role)
		}
	}
	ctx, cancel := context.WithTimeout(r.Context(), s.changeTimeout())
	defer cancel()
	return signerResponse(struct{}{}, s.signer.Import(ctx, apex, keys))
}

// signedBy converts the role of an imported key.
func signedBy(role *client.KeyRole) (signs dnssec.Role) {
	if role.KSK {
		signs |= dnssec.SignsKeys
	}
	if role.ZSK {
		signs |= dnssec.SignsZone
	}
	return signs
}

func (s *signingOps) getZoneKeys(r *request, apex record.Name) (any, error) {
	keys, err := s.signer.Export(apex)
	out := make([]client.ZoneKey, len(keys))
	for i := 0; i < len(keys) && err == nil; i++ {
		out[i].DNSKEY = keys[i].DNSKEY
		out[i].Private, err = keys[i].MarshalPrivate()
	}
	if err == nil && s.audit != nil {
		s.audit.LogAction(r.Context(), "private keys of zone "+apex.String()+" read", s.appliedIndex(), nil)
	}
	return signerResponse(out, err)
}
