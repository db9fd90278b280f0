package dnssec

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// MaxKeyFile is the maximum size of a key file in bytes, about ten times that of the largest RSA
// key.
const MaxKeyFile = 64 << 10

// ParseBIND parses the K*.key and K*.private files of a BIND key and ignores their timing metadata.
// owner is the owner of the DNSKEY record.
func ParseBIND(public, private []byte) (owner record.Name, k Key, err error) {
	owner, dnskey, err := parsePublic(public)
	if err != nil {
		return "", Key{}, err
	}
	fields, err := privateFields(private)
	if err != nil {
		return "", Key{}, err
	}
	signer, err := parsePrivate(fields, KeyAlgorithm(dnskey))
	if err != nil {
		return "", Key{}, err
	}
	k, err = matchKey(dnskey, signer)
	return owner, k, err
}

// parsePublic parses the DNSKEY record of a K*.key file, which may span several lines.
func parsePublic(text []byte) (record.Name, []byte, error) {
	lines, err := keyLines(text)
	if err != nil {
		return "", nil, err
	}

	var words []string
	for _, line := range lines {
		line, _, _ = strings.Cut(line, ";")
		words = append(words, strings.Fields(strings.NewReplacer("(", " ", ")", " ").Replace(line))...)
	}

	// The owner comes before the type, and flags, protocol, algorithm and key after it.
	at := slices.IndexFunc(words, func(w string) bool { return strings.EqualFold(w, "DNSKEY") })
	if at < 1 || len(words) < at+5 {
		return "", nil,
			fmt.Errorf("%w: a .key file must contain one DNSKEY record, as in \"example.org. IN DNSKEY 257 3 13 mdsswUyr...\"", ErrKey)
	}
	owner, err := record.ParseName(words[0])
	if err != nil {
		return "", nil, fmt.Errorf("%w: %w", ErrKey, err)
	}

	flags, err1 := strconv.ParseUint(words[at+1], 10, 16)
	protocol, err2 := strconv.ParseUint(words[at+2], 10, 8)
	algorithm, err3 := strconv.ParseUint(words[at+3], 10, 8)
	key, err4 := base64.StdEncoding.DecodeString(strings.Join(words[at+4:], ""))
	if errors.Join(err1, err2, err3, err4) != nil {
		return "", nil, fmt.Errorf("%w: the DNSKEY of %s must consist of flags, protocol, algorithm and a base64 key", ErrKey, owner)
	}
	return owner, append([]byte{byte(flags >> 8), byte(flags), byte(protocol), byte(algorithm)}, key...), nil
}

// keyLines splits a key file into lines. It accepts a byte order mark and any line ending.
func keyLines(text []byte) ([]string, error) {
	if len(text) > MaxKeyFile {
		return nil, fmt.Errorf("%w: the file has %d bytes; a key file may have at most %d", ErrKey, len(text), MaxKeyFile)
	}
	text = bytes.TrimPrefix(text, []byte("\xef\xbb\xbf"))
	return strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' || r == '\r' }), nil
}

// ParsePrivateFile parses a K*.private file without its K*.key file, as stored by PowerDNS. flags
// are those of the DNSKEY.
func ParsePrivateFile(private []byte, flags uint16) (Key, error) {
	fields, err := privateFields(private)
	if err != nil {
		return Key{}, err
	}
	number, _, _ := strings.Cut(fields["algorithm"], " ")
	algorithm, _ := strconv.ParseUint(number, 10, 8) //nolint:errcheck // 0 is rejected as unsupported
	signer, err := parsePrivate(fields, uint8(algorithm))
	if err != nil {
		return Key{}, err
	}
	return NewKey(uint8(algorithm), flags, signer)
}

// privateFields returns the fields of a K*.private file by their lower-case names.
func privateFields(text []byte) (map[string]string, error) {
	lines, err := keyLines(text)
	if err != nil {
		return nil, err
	}

	fields := make(map[string]string)
	for _, line := range lines {
		if name, value, ok := strings.Cut(line, ":"); ok {
			fields[strings.ToLower(strings.TrimSpace(name))] = strings.TrimSpace(value)
		}
	}
	return fields, nil
}

// parsePrivate returns the key in the fields of a K*.private file, which must have the given
// algorithm.
func parsePrivate(fields map[string]string, algorithm uint8) (crypto.Signer, error) {
	if !strings.HasPrefix(fields["private-key-format"], "v1.") {
		return nil, fmt.Errorf("%w: a .private file must start with: Private-key-format: v1.3", ErrKey)
	}
	number, _, _ := strings.Cut(fields["algorithm"], " ")
	if n, err := strconv.Atoi(number); err != nil || n != int(algorithm) {
		return nil, fmt.Errorf("%w: the .private file has algorithm %.20q and the .key file has %d; both must belong to the same key",
			ErrKey, number, algorithm)
	}

	if _, ok := fields["engine"]; ok {
		return nil, fmt.Errorf("%w: the private key is in a hardware module (Engine:), not in the file", ErrKey)
	}

	// get decodes a field. missing is the first field that it found absent or invalid.
	missing := ""
	get := func(name string) []byte {
		b, err := base64.StdEncoding.DecodeString(fields[strings.ToLower(name)])
		if (err != nil || len(b) == 0) && missing == "" {
			missing = name
		}
		return b
	}

	var signer crypto.Signer
	var err error
	switch algorithm {
	case ECDSAP256SHA256, ECDSAP384SHA384:
		signer, err = rawECDSA(algorithm, get("PrivateKey"))
	case ED25519:
		if seed := get("PrivateKey"); len(seed) == ed25519.SeedSize {
			signer = ed25519.NewKeyFromSeed(seed)
		} else {
			err = fmt.Errorf("the private key has %d bytes instead of %d", len(seed), ed25519.SeedSize)
		}
	case RSASHA256, RSASHA512:
		signer, err = rawRSA(get("Modulus"), get("PublicExponent"), get("PrivateExponent"), get("Prime1"), get("Prime2"))
	default:
		return nil, fmt.Errorf("%w: unsupported algorithm %d; supported algorithms: 8, 10, 13, 14 and 15", ErrKey, algorithm)
	}

	if missing != "" {
		return nil, fmt.Errorf("%w: the .private file has no %s in base64", ErrKey, missing)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrKey, err)
	}
	return signer, nil
}

// rawECDSA returns the key for a private scalar, which may lack its leading zeros.
func rawECDSA(algorithm uint8, number []byte) (crypto.Signer, error) {
	curve := elliptic.P256()
	if algorithm == ECDSAP384SHA384 {
		curve = elliptic.P384()
	}

	size := curve.Params().BitSize / 8
	if len(number) > size {
		return nil, fmt.Errorf("the private key has %d bytes instead of %d", len(number), size)
	}

	k, err := ecdsa.ParseRawPrivateKey(curve, append(make([]byte, size-len(number)), number...))
	if err != nil {
		return nil, err
	}
	return k, nil
}

// rawRSA returns the key for big-endian numbers. public and private are the exponents.
func rawRSA(modulus, public, private, prime1, prime2 []byte) (crypto.Signer, error) {
	bits := len(modulus) * 8
	exceedsModulus := len(private) > len(modulus) || len(prime1)+len(prime2) > len(modulus)+2
	if bits > maxRSA || exceedsModulus || len(public) > 4 {
		return nil, fmt.Errorf("unsupported RSA key of %d bits with a %d-byte exponent; supported: up to %d bits and 4 bytes",
			bits, len(public), maxRSA)
	}

	number := func(b []byte) *big.Int { return new(big.Int).SetBytes(b) }
	k := &rsa.PrivateKey{
		PublicKey: rsa.PublicKey{N: number(modulus), E: int(number(public).Int64())},
		D:         number(private), Primes: []*big.Int{number(prime1), number(prime2)},
	}
	if err := k.Validate(); err != nil {
		return nil, err
	}
	k.Precompute()
	return k, nil
}

// ErrNoDNSKEY is returned by ParsePEM if the key matches no DNSKEY of the zone.
var ErrNoDNSKEY = fmt.Errorf("%w: none of the zone's DNSKEY records matches it", ErrKey)

// ParsePEM parses a private key as stored by Knot DNS (PKCS #8 in PEM). It takes algorithm and
// flags from the matching DNSKEY rdata, or returns ErrNoDNSKEY.
func ParsePEM(text []byte, dnskeys [][]byte) (Key, error) {
	signer, err := parsePEM(text)
	if err != nil {
		return Key{}, err
	}
	for _, d := range dnskeys {
		if k, err := matchKey(d, signer); err == nil {
			return k, nil
		}
	}
	return Key{}, ErrNoDNSKEY
}

// ParsePEMAs is like ParsePEM, but with explicit algorithm and flags.
func ParsePEMAs(text []byte, algorithm uint8, flags uint16) (Key, error) {
	signer, err := parsePEM(text)
	if err != nil {
		return Key{}, err
	}
	return NewKey(algorithm, flags, signer)
}

func parsePEM(text []byte) (crypto.Signer, error) {
	if len(text) > MaxKeyFile {
		return nil, fmt.Errorf("%w: the file has %d bytes; a key file may have at most %d", ErrKey, len(text), MaxKeyFile)
	}
	block, _ := pem.Decode(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")))
	if block == nil || block.Type != "PRIVATE KEY" {
		return nil, fmt.Errorf("%w: expected a PEM private key, which starts with -----BEGIN PRIVATE KEY-----", ErrKey)
	}
	return parsePKCS8(block.Bytes)
}

// algorithmNames are the mnemonics that BIND writes.
var algorithmNames = map[uint8]string{
	RSASHA256:       "RSASHA256",
	RSASHA512:       "RSASHA512",
	ECDSAP256SHA256: "ECDSAP256SHA256",
	ECDSAP384SHA384: "ECDSAP384SHA384",
	ED25519:         "ED25519",
}

// AlgorithmName returns the mnemonic of a signing algorithm, or "" if it is unsupported.
func AlgorithmName(n uint8) string { return algorithmNames[n] }

// BINDName returns BIND's file name for the key, without the extension.
func (k *Key) BINDName(apex record.Name) string {
	return fmt.Sprintf("%s+%03d+%05d", BINDPrefix(apex), k.Algorithm(), k.Tag())
}

// BINDPrefix returns the part of BIND's file names that all keys of a zone share. BIND writes the
// bytes of a label as %XX, except for letters, digits, hyphens and underscores.
func BINDPrefix(apex record.Name) string {
	if apex == record.Root {
		return "K."
	}

	prefix := []byte("K")
	for name := apex.Lower(); name != record.Root; name = name.Parent() {
		for _, c := range []byte(name[1 : 1+name[0]]) { // the first label, after its length byte
			if strings.IndexByte("abcdefghijklmnopqrstuvwxyz0123456789-_", c) >= 0 {
				prefix = append(prefix, c)
			} else {
				prefix = fmt.Appendf(prefix, "%%%02X", c)
			}
		}
		prefix = append(prefix, '.')
	}
	return string(prefix)
}

// FormatBIND returns the content of the K*.key and K*.private files.
func (k *Key) FormatBIND(apex record.Name) (public, private []byte, err error) {
	public = fmt.Appendf(nil, "%s IN DNSKEY %d %d %d %s\n",
		apex, KeyFlags(k.DNSKEY), k.DNSKEY[2], k.Algorithm(), base64.StdEncoding.EncodeToString(k.DNSKEY[dnskeyHeader:]))

	private = fmt.Appendf(nil, "Private-key-format: v1.3\nAlgorithm: %d (%s)\n", k.Algorithm(), algorithmNames[k.Algorithm()])
	field := func(name string, value []byte) {
		private = fmt.Appendf(private, "%s: %s\n", name, base64.StdEncoding.EncodeToString(value))
	}

	switch p := k.Private.(type) {
	case *ecdsa.PrivateKey:
		b, err := p.Bytes()
		if err != nil {
			return nil, nil, err
		}
		field("PrivateKey", b)
	case ed25519.PrivateKey:
		field("PrivateKey", p.Seed())
	case *rsa.PrivateKey:
		if len(p.Primes) != 2 {
			return nil, nil, fmt.Errorf("%w: the RSA key has %d primes; BIND supports only two", ErrKey, len(p.Primes))
		}
		p.Precompute()
		field("Modulus", p.N.Bytes())
		field("PublicExponent", big.NewInt(int64(p.E)).Bytes())
		for _, f := range []struct {
			name  string
			value *big.Int
		}{
			{"PrivateExponent", p.D},
			{"Prime1", p.Primes[0]},
			{"Prime2", p.Primes[1]},
			{"Exponent1", p.Precomputed.Dp},
			{"Exponent2", p.Precomputed.Dq},
			{"Coefficient", p.Precomputed.Qinv},
		} {
			field(f.name, f.value.Bytes())
		}
	default:
		return nil, nil, fmt.Errorf("%w: the private key is in a hardware module and cannot be exported", ErrKey)
	}
	return public, private, nil
}
