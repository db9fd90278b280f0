package tokens

import (
	"context"
	"crypto/x509"
	"encoding/binary"
	"fmt"
	"math/big"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// maxSerialDigits is the maximum length of a serial number in hexadecimal digits. RFC 5280 allows 40.
const maxSerialDigits = 128

// CertificateOf describes the certificate of an operator.
func CertificateOf(operator string, cert *x509.Certificate) callers.Certificate {
	return callers.Certificate{Operator: operator, Serial: cert.SerialNumber.Text(16), NotBefore: cert.NotBefore}
}

// CertificateFromMark is the inverse of Mark. Sessions of releases up to 0.4.0 have no mark, and
// end with any revocation for their operator.
func CertificateFromMark(operator string, mark []byte) callers.Certificate {
	const timeSize = 8
	if len(mark) < timeSize {
		return callers.Certificate{Operator: operator}
	}
	notBefore := time.Unix(int64(binary.BigEndian.Uint64(mark)), 0)
	return callers.Certificate{Operator: operator, Serial: string(mark[timeSize:]), NotBefore: notBefore}
}

// Revocation revokes one certificate of an operator, or all whose validity has started by its time.
type Revocation struct {
	Operator string    `json:"operator"`
	Serial   string    `json:"serial,omitempty"` // hexadecimal; empty: all certificates
	Revoked  time.Time `json:"revoked"`
	By       string    `json:"by,omitempty"`
}

func (r Revocation) key() string { return strings.TrimSpace(r.Operator + " " + r.Serial) }

func (r Revocation) covers(c callers.Certificate) bool {
	if r.Serial == "" {
		return r.Operator == c.Operator && !c.NotBefore.After(r.Revoked)
	}
	return r.Operator == c.Operator && (c.Serial == r.Serial || c.Serial == "")
}

var revocationList = settinglist.Declare(settinglist.List[Revocation]{
	Kind: settinglist.Kind{
		Name: "revocation", Plural: "revocations", First: record.SettingRevocation, Limit: record.MaxRevocations,
		Counter: settinglist.Counter{Setting: record.SettingRevocations, Lists: 1}, Restore: settinglist.AtEnd,
	},
	Key:   Revocation.key,
	Merge: laterRevocations,
})

// laterRevocations returns the saved revocations that revoke more than the current ones, so that a
// restore never makes a certificate valid again.
func laterRevocations(current, saved []Revocation, _ bool) (later []Revocation, warnings []string) {
	revoked := map[string]time.Time{}
	for _, r := range current {
		revoked[r.key()] = r.Revoked
	}
	for _, r := range saved {
		if at, exists := revoked[r.key()]; !exists || r.Revoked.After(at) {
			later = append(later, r)
		}
	}
	return later, nil
}

// Revocations returns all revocations, sorted by operator.
func Revocations(view settinglist.Reader) []Revocation { return revocationList.Sorted(view) }

// IsRevoked reports whether a revocation covers a certificate.
func (s *Store) IsRevoked(c callers.Certificate) bool {
	view, _ := settinglist.OrEmpty(s.View())
	defer view.Close()
	for _, r := range revocationList.All(view) {
		if r.covers(c) {
			return true
		}
	}
	return false
}

// RevocationsUnchanged returns a precondition that fails after the next revocation.
func (s *Store) RevocationsUnchanged() record.Precondition {
	view, _ := settinglist.OrEmpty(s.View())
	defer view.Close()
	return record.SettingIs(record.SettingRevocations, view.Setting(record.SettingRevocations))
}

// Revoke adds a revocation at the current time. Nodes reject its certificates as soon as they have
// applied the change.
func (s *Store) Revoke(ctx context.Context, r Revocation) (record.Result, error) {
	if checkName(r.Operator) != nil {
		return record.Result{}, fmt.Errorf("invalid operator name %.80q; use 1 to %d letters, digits, '.', '-' or '_'", r.Operator, MaxName)
	}
	if r.Serial != "" {
		serial, ok := new(big.Int).SetString(r.Serial[:min(len(r.Serial), maxSerialDigits)], 16)
		if !ok || len(r.Serial) > maxSerialDigits {
			return record.Result{},
				fmt.Errorf("invalid serial %.80q; `eider certificate show --json` prints its hexadecimal digits", r.Serial)
		}
		r.Serial = serial.Text(16)
	}
	r.Revoked = s.now().UTC().Truncate(time.Second)
	return revocationList.Update(ctx, s.cluster(), func(e *settinglist.Edit) error {
		earlier, _, exists := revocationList.Find(e, r.key())
		if !exists || (r.Serial == "" && r.Revoked.After(earlier.Revoked)) {
			revocationList.Put(e, r)
		}
		return nil
	})
}
