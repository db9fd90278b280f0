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
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
	require.NoError(t, err)

	m.Insert([]dns.RR{rr})
	m.SetTsig(name, algorithm, 300, at.Unix())
	b, _, err := dns.TsigGenerate(m, base64.StdEncoding.EncodeToString(secret), "", false)
	require.NoError(t, err)
	return b
}

func wireName(a Algorithm) string { return algorithmTable[a].name.String() }

func emptyQuery() []byte    { return []byte{0, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0} }
func emptyResponse() []byte { return []byte{0, 7, 0x84, 0, 0, 0, 0, 0, 0, 0, 0, 0} }

// assertLibraryAcceptsMAC verifies a message with the dns package. That checks the time last, with the real clock.
func assertLibraryAcceptsMAC(t *testing.T, msg []byte, priorMAC string, isLater bool) {
	t.Helper()
	err := dns.TsigVerify(bytes.Clone(msg), base64.StdEncoding.EncodeToString(secret), priorMAC, isLater)
	if !errors.Is(err, dns.ErrTime) {
		assert.NoError(t, err)
	}
}

// Signatures of this package and the dns package are compatible.
func TestInteroperability(t *testing.T) {
	for a := SHA1; a < algorithmCount; a++ { // the dns package doesn't support MD5
		t.Run(a.String(), func(t *testing.T) {
			msg := signedUpdate(t, "K.Example.", wireName(a), secret, now)

			r, end, err := Verify(msg, keyFinder(key(a)), now)
			require.NoError(t, err)
			require.True(t, r.Good())
			assert.Less(t, end, len(msg))
			assert.EqualValues(t, 1, binary.BigEndian.Uint16(msg[10:]), "ARCOUNT")

			reply := r.Sign([]byte{0x12, 0x67, 0xa8, 0, 0, 0, 0, 0, 0, 0, 0, 0}, now)
			assertLibraryAcceptsMAC(t, reply, hex.EncodeToString(r.mac), false)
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
	require.NoError(t, err)
	assert.Equal(t, BadSig, r.Error, "the MAC of a response was accepted for a request")
}

func TestVerify(t *testing.T) {
	k := key(SHA256)
	good := signedUpdate(t, "k.example.", dns.HmacSHA256, secret, now)
	edit := func(f func(b []byte) []byte) []byte { return f(bytes.Clone(good)) }
	_, end, _ := Verify(good, keyFinder(k), now)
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
	tests := []struct {
		rule   string
		msg    []byte
		keys   KeyFunc
		at     time.Time
		want   Error
		format bool
	}{
		{rule: "RFC 8945 5.2: valid signature", msg: good, keys: keyFinder(k), at: now, want: NoError},
		{rule: "RFC 8945 5.2.1: unknown key", msg: good, keys: keyFinder(), at: now, want: BadKey},
		{rule: "RFC 8945 5.2.1: the algorithm belongs to the key", msg: good, keys: keyFinder(key(SHA512)), at: now, want: BadKey},
		{
			rule: "RFC 8945 5.2.2: wrong secret",
			msg:  signedUpdate(t, "k.example.", dns.HmacSHA256, secret[1:], now),
			keys: keyFinder(k),
			at:   now,
			want: BadSig,
		},
		{
			rule: "RFC 8945 5.2.2: changed body",
			msg:  edit(func(b []byte) []byte { b[end-1]++; return b }),
			keys: keyFinder(k),
			at:   now,
			want: BadSig,
		},
		{
			rule: "RFC 8945 5.2.2: changed flag",
			msg:  edit(func(b []byte) []byte { b[3] ^= 0x10; return b }),
			keys: keyFinder(k),
			at:   now,
			want: BadSig,
		},
		{
			rule: "RFC 8945 5.2.2: changed time",
			msg:  edit(func(b []byte) []byte { b[mac-5]++; return b }),
			keys: keyFinder(k),
			at:   now,
			want: BadSig,
		},
		{
			rule: "RFC 8945 5.2.2: changed MAC",
			msg:  edit(func(b []byte) []byte { b[mac]++; return b }),
			keys: keyFinder(k),
			at:   now,
			want: BadSig,
		},
		{
			rule: "RFC 8945 5.3: a forwarder may change the message ID",
			msg:  edit(func(b []byte) []byte { b[0]++; return b }),
			keys: keyFinder(k),
			at:   now,
			want: NoError,
		},
		{rule: "RFC 8945 5.2.3: end of the allowed time", msg: good, keys: keyFinder(k), at: now.Add(300 * time.Second), want: NoError},
		{rule: "RFC 8945 5.2.3: too late", msg: good, keys: keyFinder(k), at: now.Add(301 * time.Second), want: BadTime},
		{rule: "RFC 8945 5.2.3: too early", msg: good, keys: keyFinder(k), at: now.Add(-301 * time.Second), want: BadTime},
		{
			rule: "RFC 8945 5.2.3: the MAC is checked before the time",
			msg:  signedUpdate(t, "k.example.", dns.HmacSHA256, secret[1:], now.Add(-time.Hour)),
			keys: keyFinder(k),
			at:   now,
			want: BadSig,
		},
		{rule: "RFC 8945 5.2.2.1: allowed truncation", msg: cut(16), keys: keyFinder(short), at: now, want: NoError},
		{rule: "RFC 8945 5.2.2.1: truncation not allowed by the key", msg: cut(16), keys: keyFinder(k), at: now, want: BadTrunc},
		{
			rule: "RFC 8945 5.2: the time is checked before the truncation",
			msg:  cut(16),
			keys: keyFinder(k),
			at:   now.Add(2 * time.Hour),
			want: BadTime,
		},
		{rule: "RFC 8945 5.2.2.1: truncated to less than half", msg: cut(15), keys: keyFinder(short), at: now, want: 0, format: true},
		{rule: "RFC 8945 5.2.2.1: empty MAC", msg: cut(0), keys: keyFinder(short), at: now, want: 0, format: true},
		{rule: "RFC 8945 5.1: trailing data", msg: append(bytes.Clone(good), 0), keys: keyFinder(k), at: now, want: 0, format: true},
		{
			rule: "RFC 8945 5.1: not the last record",
			msg: edit(func(b []byte) []byte {
				b[11]++
				return append(b, 0, 0, 1, 0, 1, 0, 0, 0, 0, 0, 0)
			}),
			keys:   keyFinder(k),
			at:     now,
			want:   0,
			format: true,
		},
		{
			rule:   "RFC 8945 5.1: two TSIG records",
			msg:    edit(func(b []byte) []byte { b[11]++; return append(b, b[end:]...) }),
			keys:   keyFinder(k),
			at:     now,
			want:   0,
			format: true,
		},
		{
			rule:   "RFC 8945 4.2: class ANY",
			msg:    edit(func(b []byte) []byte { b[rr+3] = 1; return b }),
			keys:   keyFinder(k),
			at:     now,
			want:   0,
			format: true,
		},
		{
			rule:   "RFC 8945 4.2: TTL 0",
			msg:    edit(func(b []byte) []byte { b[rr+7] = 1; return b }),
			keys:   keyFinder(k),
			at:     now,
			want:   0,
			format: true,
		},
		{
			rule:   "the MAC is longer than the record",
			msg:    edit(func(b []byte) []byte { b[mac-2] = 0xff; return b }),
			keys:   keyFinder(k),
			at:     now,
			want:   0,
			format: true,
		},
		{rule: "truncated message", msg: good[:len(good)-1], keys: keyFinder(k), at: now, want: 0, format: true},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			r, _, err := Verify(tt.msg, tt.keys, tt.at)
			if tt.format {
				require.ErrorIs(t, err, ErrFormat)
				return
			}

			require.NoError(t, err)
			require.NotNil(t, r)
			require.Equal(t, tt.want, r.Error)

			reply := r.Sign([]byte{tt.msg[0], tt.msg[1], 0xa8, 0, 0, 0, 0, 0, 0, 0, 0, 0}, tt.at)
			checkReply(t, reply, r, tt.want)
		})
	}
}

// checkReply checks the TSIG record of a response (RFC 8945 section 5.3.2).
func checkReply(t *testing.T, reply []byte, r *Request, want Error) {
	t.Helper()
	m := new(dns.Msg)
	require.NoError(t, m.Unpack(reply))
	ts := m.IsTsig()
	require.NotNil(t, ts)
	require.Equal(t, want, Error(ts.Error))

	if want == BadKey || want == BadSig {
		assert.Zero(t, ts.MACSize)
		return
	}

	assert.NotZero(t, ts.MACSize)
	if want == BadTime {
		assert.EqualValues(t, 6, ts.OtherLen)
		assert.Equal(t, r.time, ts.TimeSigned)
	}
	if int(ts.MACSize) == SHA256.Size() { // the dns package does not support truncation
		assertLibraryAcceptsMAC(t, reply, hex.EncodeToString(r.mac), false)
	}
}

func TestUnsigned(t *testing.T) {
	m := new(dns.Msg)
	m.SetUpdate("example.org.")
	b, _ := m.Pack()

	r, end, err := Verify(b, keyFinder(), now)

	require.NoError(t, err)
	assert.Nil(t, r)
	assert.Equal(t, len(b), end)
}

func TestParseAlgorithm(t *testing.T) {
	tests := []struct {
		text      string
		algorithm Algorithm
		minMAC    int
	}{
		{text: "hmac-sha256", algorithm: SHA256, minMAC: 32},
		{text: "HMAC-SHA256.", algorithm: SHA256, minMAC: 32},
		{text: "hmac-sha256-128", algorithm: SHA256, minMAC: 16},
		{text: "hmac-sha1-80", algorithm: SHA1, minMAC: 10},
		{text: "hmac-md5.sig-alg.reg.int.", algorithm: MD5, minMAC: 16},
		{text: "hmac-md5", algorithm: MD5, minMAC: 16},
	}

	for _, tt := range tests {
		t.Run(tt.text, func(t *testing.T) {
			algorithm, minMAC, err := ParseAlgorithm(tt.text)
			require.NoError(t, err)
			assert.Equal(t, tt.algorithm, algorithm)
			assert.Equal(t, tt.minMAC, minMAC)

			k := Key{Algorithm: algorithm, MinMAC: minMAC}
			algorithm, minMAC, err = ParseAlgorithm(k.AlgorithmText())
			require.NoError(t, err)
			assert.Equal(t, tt.algorithm, algorithm, "after formatting")
			assert.Equal(t, tt.minMAC, minMAC, "after formatting")
		})
	}
}

func TestParseAlgorithmRejectsInvalidText(t *testing.T) {
	for _, text := range []string{"hmac-sha1-72", "hmac-sha256-120", "hmac-sha256-129", "hmac-sha256-264", "sha256", ""} {
		algorithm, minMAC, err := ParseAlgorithm(text)

		require.Error(t, err, text)
		assert.Zero(t, algorithm, text)
		assert.Zero(t, minMAC, text)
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
		require.LessOrEqual(t, end, len(msg))
		if err != nil || r == nil {
			return
		}
		if r.Good() {
			require.Equal(t, good[2:end], msg[2:end], "%x has no valid signature", msg)
		}
		require.GreaterOrEqual(t, len(r.Sign(make([]byte, 12, 64), now)), 12, "no response")
	})
}

// RFC 8945 section 5.3.1: signatures of responses with several messages are compatible with the dns
// package.
func TestManyMessages(t *testing.T) {
	k := key(SHA256)
	query, verifier := SignRequest(emptyQuery(), k, now)
	r, _, err := Verify(query, keyFinder(k), now)
	require.NoError(t, err)
	require.True(t, r.Good())
	assertLibraryAcceptsMAC(t, query, "", false)

	signer := r.Signer()
	prior := hex.EncodeToString(r.mac)
	for i := range 5 {
		msg := signer.Sign(emptyResponse(), now)

		assertLibraryAcceptsMAC(t, msg, prior, i > 0)
		m := new(dns.Msg)
		require.NoError(t, m.Unpack(msg))
		prior = m.IsTsig().MAC

		end, err := verifier.Check(msg, now)
		require.NoError(t, err, "message %d", i)
		assert.Equal(t, 12, end, "message %d", i)
		assert.True(t, verifier.AllVerified(), "message %d", i)
	}
}

func TestReplyVerification(t *testing.T) {
	k := key(SHA256)
	text := base64.StdEncoding.EncodeToString(secret)
	begin := func() (*ResponseVerifier, string) {
		query, verifier := SignRequest(emptyQuery(), k, now)
		r, _, _ := Verify(query, keyFinder(k), now)
		return verifier, hex.EncodeToString(r.mac)
	}

	library := func(prior string, later bool, at time.Time) ([]byte, string) {
		m := new(dns.Msg)
		m.Id = 7
		m.Response = true
		m.SetTsig("k.example.", dns.HmacSHA256, 300, at.Unix())
		b, mac, err := dns.TsigGenerate(m, text, prior, later)
		require.NoError(t, err)
		return b, mac
	}

	plain := emptyResponse()

	t.Run("RFC 8945 5.3.1: two messages", func(t *testing.T) {
		verifier, prior := begin()
		one, prior := library(prior, false, now)
		two, _ := library(prior, true, now)

		_, err := verifier.Check(one, now)
		assert.NoError(t, err)
		_, err = verifier.Check(two, now)
		require.NoError(t, err)
		assert.True(t, verifier.AllVerified())
	})

	t.Run("RFC 8945 5.3.1: wrong order", func(t *testing.T) {
		verifier, prior := begin()
		one, prior := library(prior, false, now)
		_, prior = library(prior, true, now)
		three, _ := library(prior, true, now)
		_, err := verifier.Check(one, now)
		require.NoError(t, err)

		_, err = verifier.Check(three, now)

		assert.Error(t, err)
	})

	t.Run("RFC 8945 5.3.1: a signature covers previous unsigned messages", func(t *testing.T) {
		verifier, prior := begin()
		one, _ := library(prior, false, now)
		_, err := verifier.Check(one, now)
		require.NoError(t, err)

		end, err := verifier.Check(plain, now)
		require.NoError(t, err)
		assert.Equal(t, len(plain), end)
		assert.False(t, verifier.AllVerified())

		// The MAC of the last message includes the previous MAC, the unsigned message and the last
		// message.
		m, _ := parseRecord(one, 12)
		mac := k.mac([]byte{0, 32}, m.mac, plain, plain, appendTime(nil, uint64(now.Unix()), fudge))
		last := appendRecord(bytes.Clone(plain), k.Name, algorithmTable[SHA256].name, uint64(now.Unix()), fudge, mac, NoError, nil)
		_, err = verifier.Check(last, now)
		require.NoError(t, err)
		assert.True(t, verifier.AllVerified())
	})

	t.Run("RFC 8945 5.3.1: more than 99 unsigned", func(t *testing.T) {
		verifier, prior := begin()
		one, _ := library(prior, false, now)
		_, err := verifier.Check(one, now)
		for i := 0; i < maxUnsigned && err == nil; i++ {
			_, err = verifier.Check(plain, now)
		}
		require.NoError(t, err)

		_, err = verifier.Check(plain, now)
		assert.ErrorIs(t, err, ErrNotSigned)
	})

	t.Run("RFC 8945 5.3: the first message is not signed", func(t *testing.T) {
		verifier, _ := begin()

		_, err := verifier.Check(plain, now)
		assert.ErrorIs(t, err, ErrNotSigned)
	})

	t.Run("RFC 8945 5.2.3: signed an hour earlier", func(t *testing.T) {
		verifier, prior := begin()
		one, _ := library(prior, false, now)

		_, err := verifier.Check(one, now.Add(time.Hour))
		assert.Error(t, err)
	})

	t.Run("signature of another message", func(t *testing.T) {
		verifier, prior := begin()
		one, _ := library(prior, false, now)
		one[3] ^= 5

		_, err := verifier.Check(one, now)
		assert.Error(t, err)
	})

	for a := MD5; a < algorithmCount; a++ {
		t.Run("RFC 8945 5.3.2: invalid messages are ignored, "+a.String(), func(t *testing.T) {
			k := key(a)
			query, verifier := SignRequest(emptyQuery(), k, now)
			r, _, err := Verify(query, keyFinder(k), now)
			require.NoError(t, err)
			require.True(t, r.Good())

			signer := r.Signer()
			for i := range 3 {
				good := signer.Sign(bytes.Clone(plain), now)
				forged := bytes.Clone(good)
				forged[3] ^= 5
				for range 3 {
					_, err := verifier.Check(forged, now)
					require.Error(t, err, "a forged message was accepted")
					_, err = verifier.Check(good[:len(good)-3], now)
					require.Error(t, err, "a truncated message was accepted")
				}

				_, err := verifier.Check(good, now)
				require.NoError(t, err, "message %d after invalid ones", i)
				assert.True(t, verifier.AllVerified(), "message %d after invalid ones", i)
			}
		})
	}

	for _, code := range []Error{BadKey, BadSig, BadTime} {
		t.Run("RFC 8945 5.3.2: the server returns "+code.String(), func(t *testing.T) {
			query, a := SignRequest(emptyQuery(), k, now)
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

			var replyErr *ReplyError
			require.ErrorAs(t, err, &replyErr)
			assert.Equal(t, code, replyErr.Code)
			assert.Equal(t, code == BadTime, replyErr.Signed)
		})
	}
}

// Any response can be checked, and only signed ones are valid.
func FuzzCheck(f *testing.F) {
	k := key(SHA256)
	query, _ := SignRequest(emptyQuery(), k, now)
	r, _, _ := Verify(query, keyFinder(k), now)
	good := r.Sign(emptyResponse(), now)
	f.Add(good)
	f.Add(good[:20])

	f.Fuzz(func(t *testing.T, msg []byte) {
		_, a := SignRequest(emptyQuery(), k, now)
		end, err := a.Check(msg, now)
		if err == nil {
			require.LessOrEqual(t, end, len(msg), "%x has no valid signature", msg)
			require.Equal(t, good[2:end], msg[2:end], "%x has no valid signature", msg)
		}
	})
}

func TestLongNameWithColonIsNoSecret(t *testing.T) {
	for _, name := range []string{"site:kubernetesproductioncluster1.", "host:0123456789abcdef0123456789abcdef."} {
		assert.NoError(t, CheckName(record.MustName(name)), name)
	}
}
