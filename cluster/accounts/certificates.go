package accounts

import (
	"context"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/store/record"
)

// VerifyOperator returns the caller of a certificate that a trusted CA has signed, unless it is
// revoked. from is the client's address.
func (m *Manager) VerifyOperator(cert tokens.Certificate, from string) (operator.Caller, error) {
	caller, err := m.operatorCaller(cert)
	if err != nil {
		return operator.Caller{}, err
	}
	caller.From = from
	caller.Credential = m.credential(caller, "", func() (operator.Caller, error) { return m.operatorCaller(cert) })
	return caller, nil
}

func (m *Manager) operatorCaller(cert tokens.Certificate) (operator.Caller, error) {
	if m.HasAccounts() && m.opts.Tokens.IsRevoked(cert) {
		return operator.Caller{}, ErrRevokedCertificate
	}
	return operator.Caller{Who: operator.OperatorCaller.Author(cert.Operator), Role: tokens.Admin, Certificate: &cert}, nil
}

// RevokeCertificates revokes the certificate of an operator with a serial, or all if serial is
// empty. This also ends the web sessions that were started with them.
func (m *Manager) RevokeCertificates(ctx context.Context, name, serial string) (record.Result, error) {
	return m.opts.Tokens.Revoke(ctx, tokens.Revocation{Operator: name, Serial: serial, By: operator.CallerOf(ctx).Who})
}
