package access

import (
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// Preconditions compare the stored bytes of a rule, so these must not depend on the options of an encoder.
func TestRuleHasTheSameBytesWithEachEncoder(t *testing.T) {
	rule := Rule{Zone: record.MustName("a.test."), Group: "R&D", Allow: Update}
	want := []byte(`{"zone":"a.test.","group":"R\u0026D","allow":["update"],"owner":"any"}`)

	ofVersion1, err := json.Marshal(rule)
	require.NoError(t, err)
	ofVersion2, err := jsonv2.Marshal(rule)
	require.NoError(t, err)

	assert.Equal(t, want, ofVersion1)
	assert.Equal(t, want, ofVersion2)
}
