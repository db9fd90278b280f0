package acmecert

import (
	"context"
	"crypto/ecdsa"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"

	"github.com/mholt/acmez/v3/acme"
)

// accountKeys are the keys of all accounts of a node. None is dropped before another has replaced it
// at its CA: a CAA record may name the account (RFC 8657), and its binding may not be usable twice.
type accountKeys struct {
	Account accountKey   `json:"account"` // the last one that has worked
	Others  []accountKey `json:"other_accounts,omitempty"`
}

type accountKey struct {
	For [3]string `json:"for"` // the directory, the email address that the CA has, and the ID of the binding
	Key []byte    `json:"key"` // PKCS #8
}

func (k accountKey) isFor(ca CA) bool { return k.For[0] == ca.Directory && k.For[2] == ca.EABID }

func (k *accountKeys) all() []accountKey { return append([]accountKey{k.Account}, k.Others...) }

// use makes a key the only one for its CA and binding.
func (k *accountKeys) use(key accountKey, ca CA) {
	k.Others = slices.DeleteFunc(k.all(), func(other accountKey) bool { return other.Key == nil || other.isFor(ca) })
	k.Account = key
}

func (ca CA) contact() []string {
	if ca.Email == "" {
		return nil
	}
	return []string{"mailto:" + ca.Email}
}

func (c *client) account(ctx context.Context, keys *accountKeys, save func() error) (acme.Account, error) {
	if err := c.fetchDirectory(ctx, c.acme); err != nil {
		return acme.Account{}, err
	}
	for _, stored := range keys.all() {
		parsed, _ := x509.ParsePKCS8PrivateKey(stored.Key) // a damaged key is replaced
		key, ok := parsed.(*ecdsa.PrivateKey)
		if !ok || !stored.isFor(c.ca) {
			continue
		}
		account, err := c.acme.GetAccount(ctx, acme.Account{PrivateKey: key})
		problem, _ := errors.AsType[acme.Problem](err)
		// A deactivation is final (RFC 8555, section 7.3.6). With a binding, the operator gives a new one.
		isDeactivated := c.ca.EABID == "" && (problem.Type == acme.ProblemTypeUnauthorized || account.Status == acme.StatusDeactivated)
		if problem.Type == acme.ProblemTypeAccountDoesNotExist || isDeactivated {
			continue
		}
		if err == nil && c.ca.Email != "" && c.ca.Email != stored.For[1] {
			stored.For[1] = c.ca.Email
			_, err = c.acme.UpdateAccount(ctx, acme.Account{
				PrivateKey: key, Location: account.Location, Status: account.Status, Contact: c.ca.contact(),
			})
		}
		if err == nil {
			keys.use(stored, c.ca)
		}
		return account, err
	}
	return c.register(ctx, keys, save)
}

// register creates an account. Its key is on disk first, in case the response is lost.
func (c *client) register(ctx context.Context, keys *accountKeys, save func() error) (acme.Account, error) {
	key, der, err := newKey()
	if err != nil {
		return acme.Account{}, err
	}

	account := acme.Account{PrivateKey: key, TermsOfServiceAgreed: true, Contact: c.ca.contact()}
	if err := c.bindExternalAccount(ctx, &account); err != nil {
		return account, fmt.Errorf("external account binding: %w", err)
	}

	created := accountKey{For: [3]string{c.ca.Directory, c.ca.Email, c.ca.EABID}, Key: der}
	others := keys.Others
	keys.Others = append(others, created)
	if err := save(); err != nil {
		return account, err
	}

	account, err = c.acme.NewAccount(ctx, account)
	if problem, ok := errors.AsType[acme.Problem](err); ok && problem.Status < 500 {
		keys.Others = others
	} else if err == nil {
		keys.use(created, c.ca)
	}
	return account, err
}

// bindExternalAccount adds the external account binding to a new account, if the CA has one.
func (c *client) bindExternalAccount(ctx context.Context, account *acme.Account) error {
	if c.ca.EABID == "" {
		return nil
	}

	macKey, err := c.ca.EABKey()
	if err != nil {
		return err
	}
	return account.SetExternalAccountBinding(ctx, c.acme, acme.EAB{KeyID: c.ca.EABID, MACKey: macKey})
}
