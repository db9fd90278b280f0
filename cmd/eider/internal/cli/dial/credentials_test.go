package dial

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/contexts"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
)

// A flag takes precedence over the environment, and a command never has two identities.
func TestFlagsSelectTheCredential(t *testing.T) {
	tests := []struct {
		rule, env, args string
		cert, key       string
		hasToken        bool
		err             string
	}{
		{rule: "certificate from the environment", env: "EIDER_CERT=a.pem EIDER_CERT_KEY=k", cert: "a.pem", key: "k"},
		{rule: "token from the environment", env: "EIDER_TOKEN_FILE=-", hasToken: true},
		{rule: "token flag", env: "EIDER_CERT=a.pem EIDER_CERT_KEY=k", args: "--token-file -", hasToken: true},
		{rule: "certificate flag", env: "EIDER_TOKEN_FILE=-", args: "--cert b.pem", cert: "b.pem", key: "b.key"},
		{rule: "key of another certificate", env: "EIDER_CERT=a.pem EIDER_CERT_KEY=k", args: "--cert b.pem", cert: "b.pem", key: "b.key"},
		{rule: "only the key from the environment", env: "EIDER_CERT_KEY=k", args: "--cert b.pem", cert: "b.pem", key: "k"},
		{rule: "token in the environment", env: "EIDER_TOKEN=" + tokens.New().Text(), hasToken: true},
		{rule: "token file before token", env: "EIDER_TOKEN=invalid EIDER_TOKEN_FILE=-", hasToken: true},
		{rule: "certificate flag before token", env: "EIDER_TOKEN=invalid", args: "--cert b.pem", cert: "b.pem", key: "b.key"},
		{rule: "certificate and token variables", env: "EIDER_CERT=a.pem EIDER_TOKEN=x", cert: "a.pem", key: "a.key"},
		{rule: "both flags", args: "--cert b.pem --token-file -", err: "use one of them"},
		{rule: "both variables", env: "EIDER_CERT=a.pem EIDER_TOKEN_FILE=-", err: "unset one"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			for setting := range strings.FieldsSeq("EIDER_CERT= EIDER_CERT_KEY= EIDER_TOKEN_FILE= " + tt.env) {
				name, value, _ := strings.Cut(setting, "=")
				t.Setenv(name, value)
			}

			var got Credentials
			app := &cli.App{Flags: option.RemoteFlags(), Reader: strings.NewReader(tokens.New().Text())}
			app.Action = func(c *cli.Context) (err error) { got, err = ParseCredentials(c); return err }

			err := app.Run(strings.Fields("eider " + tt.args))

			if tt.err != "" {
				assert.ErrorContains(t, err, tt.err)
				return
			}
			require.NoError(t, err)
			assert.Equal(t, tt.cert, got.Cert)
			assert.Equal(t, tt.key, got.Key)
			assert.Equal(t, tt.hasToken, got.Token != "", "whether there is a token")
		})
	}
}

// Notepad and PowerShell write byte order marks and UTF-16.
func TestTokensAndContextsInOtherEncodings(t *testing.T) {
	for name, enc := range map[string]encoding.Encoding{
		"UTF-8 with a BOM": unicode.UTF8BOM,
		"UTF-16LE":         unicode.UTF16(unicode.LittleEndian, unicode.UseBOM),
		"UTF-16BE":         unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
	} {
		write := func(content string) string {
			path := filepath.Join(t.TempDir(), "file")
			encoded, err := enc.NewEncoder().Bytes([]byte(content + "\r\n"))
			if err == nil {
				err = os.WriteFile(path, encoded, 0o600)
			}
			require.NoError(t, err)
			return path
		}
		token := tokens.New().Text()
		got, err := readToken(&cli.Context{App: &cli.App{}}, write(token))
		require.NoError(t, err, name)
		assert.Equal(t, token, got, name)
		t.Setenv(contexts.FileVariable, write(`{"current":"prod","contexts":{"prod":{"ca":"/b\u00fcro.pem"}}}`))
		loaded, err := contexts.Load()
		require.NoError(t, err, name)
		assert.Equal(t, "/b\u00fcro.pem", loaded.Contexts[loaded.Current].CA, name)
	}
}
