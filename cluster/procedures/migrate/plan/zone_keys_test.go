package plan

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/eider-dns/eider/store/record"
)

// The key is from RFC 8080 section 6.1.
func TestKeyFilesMayBeInUTF16(t *testing.T) {
	stem := filepath.Join(t.TempDir(), "key")
	for suffix, content := range map[string]string{
		".key":     "example.com. 3600 IN DNSKEY 257 3 15 l02Woi0iS8Aa25FQkUd9RMzZHJpBoRQwAQEX1SxZJA4=\r\n",
		".private": "Private-key-format: v1.2\r\nAlgorithm: 15 (ED25519)\r\nPrivateKey: ODIyNjAzODQ2MjgwODAxMjI2NDUxOTAyMDQxNDIyNjI=\r\n",
	} {
		encoded := []byte{0xff, 0xfe}
		for _, c := range []byte(content) {
			encoded = append(encoded, c, 0)
		}
		if err := os.WriteFile(stem+suffix, encoded, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	k, err := ReadZoneKey(stem+".private", record.MustName("example.com."), nil)
	if err != nil || !bytes.HasPrefix(k.DNSKEY, []byte{1, 1, 3, 15}) {
		t.Errorf("got the key %x, %v", k.DNSKEY, err)
	}
}
