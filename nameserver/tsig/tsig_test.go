package tsig

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/store/record"
)

var (
	now    = time.Unix(1_800_000_000, 0)
	secret = []byte("0123456789abcdef0123456789abcdef")
)

func key(a Algorithm) *Key {
	return &Key{Name: record.MustName("k.example."), Algorithm: a, MinMAC: a.Size(), Secret: secret}
}

func keyFinder(keys ...*Key) KeyFunc {
	return func(n record.Name) *Key {
		for _, k := range keys {
			if k.Name == n {
				return k
			}
		}
		return nil
	}
}

// signedUpdate returns an UPDATE message signed by the dns package.
func signedUpdate(t testing.TB, name, algorithm string, secret []byte, at time.Time) []byte {
	t.Helper()
	m := new(dns.Msg)
	m.SetUpdate("example.org.")
	m.Id = 4711
	rr, err := dns.NewRR("www.example.org. 60 IN A 192.0.2.1")
	if err != nil {
		t.Fatal(err)
	}
	m.Insert([]dns.RR{rr})
	m.SetTsig(name, algorithm, 300, at.Unix())
	b, _, err := dns.TsigGenerate(m, base64.StdEncoding.EncodeToString(secret), "", false)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func wireName(a Algorithm) string { return algorithmTable[a].name.String() }

// Signatures of this package and the dns package are compatible.
func TestInteroperability(t *testing.T) {
	for a := SHA1; a < algorithmCount; a++ { // the dns package doesn't support MD5
		t.Run(a.String(), func(t *testing.T) {
			msg := signedUpdate(t, "K.Example.", wireName(a), secret, now)
			r, end, err := Verify(msg, keyFinder(key(a)), now)
			if err != nil || !r.Good() {
				t.Fatalf("Verify = %v, %v; want a good signature", r, err)
			}
			if plain := bytes.Clone(msg[:end]); end >= len(msg) || binary.BigEndian.Uint16(plain[10:]) != 1 {
				t.Errorf("end %d of %d", end, len(msg))
			}
			reply := r.Sign([]byte{0x12, 0x67, 0xa8, 0, 0, 0, 0, 0, 0, 0, 0, 0}, now)
			err = dns.TsigVerify(reply, base64.StdEncoding.EncodeToString(secret), hex.EncodeToString(r.mac), false)
			if err != nil && !errors.Is(err, dns.ErrTime) {
				t.Errorf("response: %v", err)
			}
		})
	}
}

func TestMD5(t *testing.T) {
	k := key(MD5)
	msg := []byte{0, 1, 0x28, 0, 0, 0, 0, 0, 0, 0, 0, 0}
	// The MAC of a response must not be valid for a request.
	fake := &Request{Key: k, keyName: k.Name, algorithm: algorithmTable[MD5].name}
	out := fake.Sign(msg, now)
	r, _, err := Verify(out, keyFinder(k), now)
	if err != nil || r.Error != BadSig {
		t.Errorf("the MAC of a response was accepted for a request: %v, %v", r, err)
	}
}

func TestVerify(t *testing.T) {
	k := key(SHA256)
	good := signedUpdate(t, "k.example.", dns.HmacSHA256, secret, now)
	edit := func(f func(b []byte) []byte) []byte { return f(bytes.Clone(good)) }
	end := func() int { _, end, _ := Verify(good, keyFinder(k), now); return end }()
	rr := end + len("\x01k\x07example\x00")
	mac := rr + 10 + len(algorithmTable[SHA256].name) + 8 + 2
	cut := func(to int) []byte { // truncates the MAC to this number of bytes
		return edit(func(b []byte) []byte {
			b = append(b[:mac+to], b[mac+32:]...)
			binary.BigEndian.PutUint16(b[mac-2:], uint16(to))
			binary.BigEndian.PutUint16(b[rr+8:], binary.BigEndian.Uint16(b[rr+8:])-uint16(32-to))
			return b
		})
	}
	short := &Key{Name: k.Name, Algorithm: SHA256, MinMAC: 16, Secret: secret}
	for _, tt := range []struct {
		rule   string
		msg    []byte
		keys   KeyFunc
		at     time.Time
		want   Error
		format bool
	}{
		{"RFC 8945 5.2: valid signature", good, keyFinder(k), now, NoError, false},
		{"RFC 8945 5.2.1: unknown key", good, keyFinder(), now, BadKey, false},
		{"RFC 8945 5.2.1: the algorithm belongs to the key", good, keyFinder(key(SHA512)), now, BadKey, false},
		{"RFC 8945 5.2.2: wrong secret", signedUpdate(t, "k.example.", dns.HmacSHA256, secret[1:], now), keyFinder(k), now, BadSig, false},
		{"RFC 8945 5.2.2: changed body", edit(func(b []byte) []byte { b[end-1]++; return b }), keyFinder(k), now, BadSig, false},
		{"RFC 8945 5.2.2: changed flag", edit(func(b []byte) []byte { b[3] ^= 0x10; return b }), keyFinder(k), now, BadSig, false},
		{"RFC 8945 5.2.2: changed time", edit(func(b []byte) []byte { b[mac-5]++; return b }), keyFinder(k), now, BadSig, false},
		{"RFC 8945 5.2.2: changed MAC", edit(func(b []byte) []byte { b[mac]++; return b }), keyFinder(k), now, BadSig, false},
		{
			"RFC 8945 5.3: a forwarder may change the message ID",
			edit(func(b []byte) []byte { b[0]++; return b }), keyFinder(k), now, NoError, false,
		},
		{"RFC 8945 5.2.3: end of the allowed time", good, keyFinder(k), now.Add(300 * time.Second), NoError, false},
		{"RFC 8945 5.2.3: too late", good, keyFinder(k), now.Add(301 * time.Second), BadTime, false},
		{"RFC 8945 5.2.3: too early", good, keyFinder(k), now.Add(-301 * time.Second), BadTime, false},
		{
			"RFC 8945 5.2.3: the MAC is checked before the time",
			signedUpdate(t, "k.example.", dns.HmacSHA256, secret[1:], now.Add(-time.Hour)), keyFinder(k), now, BadSig, false,
		},
		{"RFC 8945 5.2.2.1: allowed truncation", cut(16), keyFinder(short), now, NoError, false},
		{"RFC 8945 5.2.2.1: truncation not allowed by the key", cut(16), keyFinder(k), now, BadTrunc, false},
		{"RFC 8945 5.2: the time is checked before the truncation", cut(16), keyFinder(k), now.Add(2 * time.Hour), BadTime, false},
		{"RFC 8945 5.2.2.1: truncated to less than half", cut(15), keyFinder(short), now, 0, true},
		{"RFC 8945 5.2.2.1: empty MAC", cut(0), keyFinder(short), now, 0, true},
		{"RFC 8945 5.1: trailing data", append(bytes.Clone(good), 0), keyFinder(k), now, 0, true},
		{"RFC 8945 5.1: not the last record", edit(func(b []byte) []byte {
			b[11]++
			return append(b, 0, 0, 1, 0, 1, 0, 0, 0, 0, 0, 0)
		}), keyFinder(k), now, 0, true},
		{
			"RFC 8945 5.1: two TSIG records",
			edit(func(b []byte) []byte { b[11]++; return append(b, b[end:]...) }), keyFinder(k), now, 0, true,
		},
		{"RFC 8945 4.2: class ANY", edit(func(b []byte) []byte { b[rr+3] = 1; return b }), keyFinder(k), now, 0, true},
		{"RFC 8945 4.2: TTL 0", edit(func(b []byte) []byte { b[rr+7] = 1; return b }), keyFinder(k), now, 0, true},
		{"the MAC is longer than the record", edit(func(b []byte) []byte { b[mac-2] = 0xff; return b }), keyFinder(k), now, 0, true},
		{"truncated message", good[:len(good)-1], keyFinder(k), now, 0, true},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			r, _, err := Verify(tt.msg, tt.keys, tt.at)
			if tt.format {
				if !errors.Is(err, ErrFormat) {
					t.Fatalf("got %v, %v, want a format error", r, err)
				}
				return
			}
			if err != nil || r == nil || r.Error != tt.want {
				t.Fatalf("got %v, %v, want %v", r, err, tt.want)
			}
			reply := r.Sign([]byte{b0(tt.msg), tt.msg[1], 0xa8, 0, 0, 0, 0, 0, 0, 0, 0, 0}, tt.at)
			checkReply(t, reply, r, tt.want)
		})
	}
}

func b0(b []byte) byte { return b[0] }

// checkReply checks the TSIG record of a response (RFC 8945 section 5.3.2).
func checkReply(t *testing.T, reply []byte, r *Request, want Error) {
	t.Helper()
	m := new(dns.Msg)
	if err := m.Unpack(reply); err != nil {
		t.Fatal(err)
	}
	ts := m.IsTsig()
	if ts == nil || Error(ts.Error) != want {
		t.Fatalf("the response has %v, want %v", ts, want)
	}
	unsigned := want == BadKey || want == BadSig
	if (ts.MACSize == 0) != unsigned {
		t.Errorf("%v: MAC of %d bytes", want, ts.MACSize)
	}
	if want == BadTime && (ts.OtherLen != 6 || ts.TimeSigned != r.time) {
		t.Errorf("BADTIME with %d bytes of server time, and client time %d as %d", ts.OtherLen, r.time, ts.TimeSigned)
	}
	if !unsigned {
		err := dns.TsigVerify(reply, base64.StdEncoding.EncodeToString(secret), hex.EncodeToString(r.mac), false)
		if err != nil && !errors.Is(err, dns.ErrTime) && int(ts.MACSize) == SHA256.Size() {
			t.Errorf("MAC of the response: %v", err)
		}
	}
}

func TestUnsigned(t *testing.T) {
	m := new(dns.Msg)
	m.SetUpdate("example.org.")
	b, _ := m.Pack()
	if r, end, err := Verify(b, keyFinder(), now); r != nil || end != len(b) || err != nil {
		t.Errorf("got %v, %d, %v", r, end, err)
	}
}

func TestParseAlgorithm(t *testing.T) {
	for _, tt := range []struct {
		text string
		a    Algorithm
		min  int
	}{
		{"hmac-sha256", SHA256, 32},
		{"HMAC-SHA256.", SHA256, 32},
		{"hmac-sha256-128", SHA256, 16},
		{"hmac-sha1-80", SHA1, 10},
		{"hmac-sha1-72", 0, 0},
		{"hmac-sha256-120", 0, 0},
		{"hmac-sha256-129", 0, 0},
		{"hmac-sha256-264", 0, 0},
		{"hmac-md5.sig-alg.reg.int.", MD5, 16},
		{"hmac-md5", MD5, 16},
		{"sha256", 0, 0},
		{"", 0, 0},
	} {
		a, least, err := ParseAlgorithm(tt.text)
		if a != tt.a || least != tt.min || (err != nil) != (tt.a == 0) {
			t.Errorf("ParseAlgorithm(%q) = %v, %d, %v; want %v, %d", tt.text, a, least, err, tt.a, tt.min)
		}
		k := (Key{Algorithm: a, MinMAC: least})
		if err == nil {
			if again, l, _ := ParseAlgorithm(k.AlgorithmText()); again != a || l != least {
				t.Errorf("%q: formatted as %q", tt.text, k.AlgorithmText())
			}
		}
	}
}

// Only signed messages are valid, and any input can be parsed.
func FuzzVerify(f *testing.F) {
	k := key(SHA256)
	good := signedUpdate(f, "k.example.", dns.HmacSHA256, secret, now)
	f.Add(good)
	f.Add(good[:len(good)-7])
	f.Add([]byte{0, 1, 0x28, 0, 0, 0, 0, 0, 0, 0, 0, 0})
	f.Fuzz(func(t *testing.T, msg []byte) {
		r, end, err := Verify(msg, keyFinder(k), now)
		if end > len(msg) {
			t.Fatalf("end %d of %d", end, len(msg))
		}
		if err != nil || r == nil {
			return
		}
		if r.Good() && !bytes.Equal(msg[2:end], good[2:end]) {
			t.Fatalf("%x has no valid signature", msg)
		}
		if reply := r.Sign(make([]byte, 12, 64), now); len(reply) < 12 {
			t.Fatal("no response")
		}
	})
}

// RFC 8945 section 5.3.1: signatures of responses with several messages are compatible with the dns
// package.
func TestManyMessages(t *testing.T) {
	k := key(SHA256)
	text := base64.StdEncoding.EncodeToString(secret)
	query, asked := SignRequest([]byte{0, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}, k, now)
	r, _, err := Verify(query, keyFinder(k), now)
	if err != nil || !r.Good() {
		t.Fatalf("request signed by Ask: %v, %v", r, err)
	}
	if err := dns.TsigVerify(bytes.Clone(query), text, "", false); err != nil && !errors.Is(err, dns.ErrTime) {
		t.Errorf("request signed by Ask, verified by the dns package: %v", err)
	}
	signer := r.Signer()
	prior := hex.EncodeToString(r.mac)
	for i := range 5 {
		plain := []byte{0, 7, 0x84, 0, 0, 0, 0, 0, 0, 0, 0, 0}
		msg := signer.Sign(plain, now)
		if err := dns.TsigVerify(bytes.Clone(msg), text, prior, i > 0); err != nil && !errors.Is(err, dns.ErrTime) {
			t.Errorf("message %d, verified by the dns package: %v", i, err)
		}
		m := new(dns.Msg)
		if err := m.Unpack(msg); err != nil {
			t.Fatal(err)
		}
		prior = m.IsTsig().MAC
		if end, err := asked.Check(msg, now); err != nil || end != 12 || !asked.AllVerified() {
			t.Errorf("message %d: %d, %v", i, end, err)
		}
	}
}

func TestReplyVerification(t *testing.T) {
	k := key(SHA256)
	text := base64.StdEncoding.EncodeToString(secret)
	begin := func() (*ResponseVerifier, string) {
		query, a := SignRequest([]byte{0, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}, k, now)
		r, _, _ := Verify(query, keyFinder(k), now)
		return a, hex.EncodeToString(r.mac)
	}
	library := func(prior string, later bool, at time.Time) ([]byte, string) {
		m := new(dns.Msg)
		m.Id = 7
		m.Response = true
		m.SetTsig("k.example.", dns.HmacSHA256, 300, at.Unix())
		b, mac, err := dns.TsigGenerate(m, text, prior, later)
		if err != nil {
			t.Fatal(err)
		}
		return b, mac
	}
	plain := []byte{0, 7, 0x84, 0, 0, 0, 0, 0, 0, 0, 0, 0}
	t.Run("RFC 8945 5.3.1: two messages", func(t *testing.T) {
		a, prior := begin()
		one, prior := library(prior, false, now)
		two, _ := library(prior, true, now)
		if _, err := a.Check(one, now); err != nil {
			t.Error(err)
		}
		if _, err := a.Check(two, now); err != nil || !a.AllVerified() {
			t.Error(err)
		}
	})
	t.Run("RFC 8945 5.3.1: wrong order", func(t *testing.T) {
		a, prior := begin()
		one, prior := library(prior, false, now)
		two, prior := library(prior, true, now)
		three, _ := library(prior, true, now)
		_, err1 := a.Check(one, now)
		_, err3 := a.Check(three, now)
		_ = two
		if err1 != nil || err3 == nil {
			t.Errorf("checking the first message: %v, the third: %v; want only the third rejected", err1, err3)
		}
	})
	t.Run("RFC 8945 5.3.1: a signature covers previous unsigned messages", func(t *testing.T) {
		a, prior := begin()
		one, _ := library(prior, false, now)
		if _, err := a.Check(one, now); err != nil {
			t.Fatal(err)
		}
		if end, err := a.Check(plain, now); err != nil || end != len(plain) || a.AllVerified() {
			t.Errorf("%d, %v, complete: %v", end, err, a.AllVerified())
		}
		// The MAC of the last message includes the previous MAC, the unsigned message and the last
		// message.
		m, _ := parseRecord(one, 12)
		mac := k.mac([]byte{0, 32}, m.mac, plain, plain, appendTime(nil, uint64(now.Unix()), fudge))
		last := appendRecord(bytes.Clone(plain), k.Name, algorithmTable[SHA256].name, uint64(now.Unix()), fudge, mac, NoError, nil)
		if _, err := a.Check(last, now); err != nil || !a.AllVerified() {
			t.Errorf("%v, complete: %v", err, a.AllVerified())
		}
	})
	t.Run("RFC 8945 5.3.1: more than 99 unsigned", func(t *testing.T) {
		a, prior := begin()
		one, _ := library(prior, false, now)
		_, err := a.Check(one, now)
		for i := 0; i < maxUnsigned && err == nil; i++ {
			_, err = a.Check(plain, now)
		}
		if err != nil {
			t.Fatal(err)
		}
		if _, err := a.Check(plain, now); !errors.Is(err, ErrNotSigned) {
			t.Error(err)
		}
	})
	t.Run("RFC 8945 5.3: the first message is not signed", func(t *testing.T) {
		a, _ := begin()
		if _, err := a.Check(plain, now); !errors.Is(err, ErrNotSigned) {
			t.Error(err)
		}
	})
	t.Run("RFC 8945 5.2.3: signed an hour earlier", func(t *testing.T) {
		a, prior := begin()
		one, _ := library(prior, false, now)
		if _, err := a.Check(one, now.Add(time.Hour)); err == nil {
			t.Error("taken")
		}
	})
	t.Run("signature of another message", func(t *testing.T) {
		a, prior := begin()
		one, _ := library(prior, false, now)
		one[3] ^= 5
		if _, err := a.Check(one, now); err == nil {
			t.Error("taken")
		}
	})
	for a := MD5; a < algorithmCount; a++ {
		t.Run("RFC 8945 5.3.2: invalid messages are ignored, "+a.String(), func(t *testing.T) {
			k := key(a)
			query, asked := SignRequest([]byte{0, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}, k, now)
			r, _, err := Verify(query, keyFinder(k), now)
			if err != nil || !r.Good() {
				t.Fatal(err)
			}
			signer := r.Signer()
			for i := range 3 {
				good := signer.Sign(bytes.Clone(plain), now)
				forged := bytes.Clone(good)
				forged[3] ^= 5
				for range 3 {
					if _, err := asked.Check(forged, now); err == nil {
						t.Fatal("taken")
					}
					if _, err := asked.Check(good[:len(good)-3], now); err == nil {
						t.Fatal("a truncated message was accepted")
					}
				}
				if _, err := asked.Check(good, now); err != nil || !asked.AllVerified() {
					t.Errorf("message %d after invalid ones: %v", i, err)
				}
			}
		})
	}
	for _, code := range []Error{BadKey, BadSig, BadTime} {
		t.Run("RFC 8945 5.3.2: the server returns "+code.String(), func(t *testing.T) {
			query, a := SignRequest([]byte{0, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}, k, now)
			at := now
			keys := keyFinder(k)
			switch code {
			case BadKey:
				keys = keyFinder()
			case BadSig:
				keys = keyFinder(&Key{Name: k.Name, Algorithm: SHA256, MinMAC: 32, Secret: secret[1:]})
			case BadTime:
				at = now.Add(time.Hour)
			}
			r, _, _ := Verify(query, keys, at)
			_, err := a.Check(r.Sign([]byte{0, 7, 0x80, 9, 0, 0, 0, 0, 0, 0, 0, 0}, at), at)
			var said *ReplyError
			if !errors.As(err, &said) || said.Code != code || said.Signed != (code == BadTime) {
				t.Errorf("got %v", err)
			}
		})
	}
}

// Any response can be checked, and only signed ones are valid.
func FuzzCheck(f *testing.F) {
	k := key(SHA256)
	query, _ := SignRequest([]byte{0, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}, k, now)
	r, _, _ := Verify(query, keyFinder(k), now)
	good := r.Sign([]byte{0, 7, 0x84, 0, 0, 0, 0, 0, 0, 0, 0, 0}, now)
	f.Add(good)
	f.Add(good[:20])
	f.Fuzz(func(t *testing.T, msg []byte) {
		_, a := SignRequest([]byte{0, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}, k, now)
		if end, err := a.Check(msg, now); err == nil && (end > len(msg) || !bytes.Equal(msg[2:end], good[2:end])) {
			t.Fatalf("%x has no valid signature", msg)
		}
	})
}

func TestLongNameWithColonIsNoSecret(t *testing.T) {
	for _, name := range []string{"site:kubernetesproductioncluster1.", "host:0123456789abcdef0123456789abcdef."} {
		if err := CheckName(record.MustName(name)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
