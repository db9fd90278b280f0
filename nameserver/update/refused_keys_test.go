package update

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

func TestOutcomesOfKeys(t *testing.T) {
	const allowed, denied = "new.example.org. 60 IN A 10.0.0.1", "new.example.org. 60 IN TXT x"
	rule := keyRule("good.")
	rule.Types = []record.Type{record.TypeA}
	s := newTestServer(t, rule)
	start := time.Now()
	now := start
	s.options.Now = func() time.Time { return now }
	send := func(key string, keySecret []byte, updates string) {
		s.Handle(sign(t, updateMsg(t, 1, "", updates), key, keySecret, now), remoteAddr, true)
	}
	outcomes := func() []access.KeyOutcome { return s.KeyOutcomes([]*access.Rule{&rule, &rule}) }

	send("other.", secret, allowed)
	assert.Empty(t, outcomes(), "a key without a rule")

	send("good.", secret, denied)
	require.Len(t, outcomes(), 1)
	assert.Contains(t, outcomes()[0].Why, "no access rule allows updates of new.example.org. TXT")

	now = start.Add(time.Hour)
	send("good.", []byte("an outdated secret"), allowed)
	assert.Equal(t, []access.KeyOutcome{{Key: "good.", Last: now, RefusedSince: start, Why: "from 192.0.2.53: BADSIG"}}, outcomes())

	send("good.", secret, allowed)
	assert.Equal(t, []access.KeyOutcome{{Key: "good.", Last: now}}, outcomes(), "an accepted update ends the refusals")

	send("good.", secret, denied)
	now = now.Add(outcomeRetention + time.Second)
	assert.Empty(t, outcomes(), "a client that has given up")
}
