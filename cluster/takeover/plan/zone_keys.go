package plan

import (
	"errors"
	"fmt"
	"strings"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile/text"
)

// ReadZoneKey reads a DNSSEC key of the zone apex from BIND's K*.private and K*.key files, or from
// a .pem file of Knot DNS. A .pem file has no flags, so they come from the matching DNSKEY RDATA in
// published; without a match, the error is dnssec.ErrNoDNSKEY.
func ReadZoneKey(path string, apex record.Name, published [][]byte) (dnssec.Key, error) {
	private, err := readKeyFile(path)
	if err != nil || strings.HasSuffix(path, ".pem") {
		if err == nil {
			return dnssec.ParsePEM(private, published)
		}
		return dnssec.Key{}, err
	}
	stem, ok := strings.CutSuffix(path, ".private")
	if !ok {
		if stem, ok = strings.CutSuffix(path, ".key"); !ok {
			return dnssec.Key{}, errors.New("unknown type of key file; expected .private (BIND) or .pem (Knot DNS)")
		}
		if private, err = readKeyFile(stem + ".private"); err != nil {
			return dnssec.Key{}, err
		}
	}
	public, err := readKeyFile(stem + ".key")
	if err != nil {
		return dnssec.Key{}, fmt.Errorf("cannot read the public key: %w", err)
	}
	owner, k, err := dnssec.ParseBIND(public, private)
	if err == nil && !owner.Equal(apex) {
		err = fmt.Errorf("the key belongs to %v, not to %v", owner, apex)
	}
	return k, err
}

func readKeyFile(path string) ([]byte, error) { return text.ReadFile(path, dnssec.MaxKeyFile) }
