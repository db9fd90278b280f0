package zonefile

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRoutingPoliciesOfRoute53NeedALenientLoad(t *testing.T) {
	const export = `a.test. 60 SOA ns. admin. 7 1 1 1 1
a.test. 60 NS ns. ; AWS has the other servers
www 60 A 192.0.2.1 ; AWS routing="FAILOVER" failover="PRIMARY" identifier="main"
www 60 A 192.0.2.2 ; AWS routing="FAILOVER" failover="SECONDARY" identifier="standby"
`
	const want = "line 3:20: the file has records with a routing policy of Route 53 (2 in all)"

	_, err := Read(strings.NewReader(export), Options{}, nil)
	require.ErrorContains(t, err, want)
	assert.Contains(t, err.Error(), "pools")

	var warnings []Warning
	_, err = Read(strings.NewReader(export), Options{Lenient: true, Warn: func(w Warning) { warnings = append(warnings, w) }}, nil)
	require.NoError(t, err)
	require.Len(t, warnings, 1)
	assert.Contains(t, warnings[0].String(), want)
}
