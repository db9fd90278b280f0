package validator

import (
	"crypto/ecdh"
	"math/big"
)

// With the private key d of the ECDSA key Q = dG, verifying a signature (r, s) of a digest e takes
// one multiplication of the generator: the point (e/s)G + (r/s)Q of FIPS 186-5 section 6.4.2 is kG
// with k = (e+rd)/s, and r must be its x-coordinate. Two signatures can share one multiplication,
// which takes a quarter of the time needed to create them.

// curve is the curve y^2 = x^3 - 3x + b over the prime field p, with group order n.
type curve struct {
	ecdh.Curve
	p, n, b *big.Int
}

// claim is a deferred check that r is the x-coordinate of (e/s)G. The field e holds e+rd.
type claim struct {
	e, s, r *big.Int
	set     *signedSet
	key     *Key
}

// newClaim returns the deferred check for a signature. ok is false if r or s is out of range.
func (k *Key) newClaim(digest, sig []byte) (c claim, ok bool) {
	n := k.curve.n
	r, s := new(big.Int).SetBytes(sig[:len(sig)/2]), new(big.Int).SetBytes(sig[len(sig)/2:])
	if r.Sign() == 0 || s.Sign() == 0 || r.Cmp(n) >= 0 || s.Cmp(n) >= 0 {
		return c, false
	}
	e := new(big.Int).Mul(k.scalar, r)
	return claim{e: e.Add(e, new(big.Int).SetBytes(digest)).Mod(e, n), s: s, r: r, key: k}, true
}

// x returns the x-coordinate of (e/s)G, or nil if e is 0.
func (c *curve) x(e, s *big.Int) *big.Int {
	size := (c.n.BitLen() + 7) / 8
	k := new(big.Int).ModInverse(s, c.n)
	k.Mul(k, e).Mod(k, c.n)
	point, err := c.NewPrivateKey(k.FillBytes(make([]byte, size)))
	if err != nil {
		return nil
	}
	return new(big.Int).SetBytes(point.PublicKey().Bytes()[1 : 1+size])
}

// holds reports whether the claim is true.
func (c *claim) holds() bool {
	x := c.key.curve.x(c.e, c.s)
	return x != nil && x.Mod(x, c.key.curve.n).Cmp(c.r) == 0
}

// bothHold checks two claims with one multiplication: the x-coordinates of P+Q and P-Q are the
// roots of a polynomial in those of P and Q. A false positive is as likely as guessing a field
// element. A false result is inconclusive; the claims must then be checked individually.
func bothHold(a, b *claim) bool {
	c := a.key.curve
	if c != b.key.curve {
		return false
	}
	sum, other := new(big.Int).Mul(a.e, b.s), new(big.Int).Mul(b.e, a.s)
	x := c.x(sum.Add(sum, other).Mod(sum, c.n), other.Mul(a.s, b.s).Mod(other, c.n))
	difference := new(big.Int).Sub(a.r, b.r)
	if x == nil || difference.Sign() == 0 {
		return false
	}
	three := big.NewInt(3)
	product, all := new(big.Int).Mul(a.r, b.r), new(big.Int).Add(a.r, b.r)
	product.Mod(product, c.p)
	// (a-b)^2 x^2 - 2((a+b)(ab-3)+2B)x + (ab+3)^2 - 4B(a+b) = 0
	first := difference.Mul(difference, difference)
	first.Mul(first.Mod(first, c.p), x)
	second := new(big.Int).Sub(product, three)
	second.Mul(second, all).Add(second, new(big.Int).Lsh(c.b, 1)).Lsh(second, 1)
	first.Sub(first, second).Mod(first, c.p)
	first.Mul(first, x)
	last := product.Add(product, three)
	last.Mul(last, last).Sub(last, all.Mul(all, c.b).Lsh(all, 2))
	return first.Add(first, last).Mod(first, c.p).Sign() == 0
}

// verifyClaims checks claims in pairs and reports the false ones to their RRsets.
func verifyClaims(claims []claim) {
	for len(claims) > 0 {
		n := min(len(claims), 2)
		if n < 2 || !bothHold(&claims[0], &claims[1]) {
			for i := range claims[:n] {
				if c := &claims[i]; !c.holds() {
					c.set.valid--
					c.set.report(msgInvalidSignature, c.key.tag)
				}
			}
		}
		claims = claims[n:]
	}
}
