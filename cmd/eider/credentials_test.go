package main

import (
	"io"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/tokens"
)

// A flag takes precedence over the environment, and a command never has two identities.
func TestFlagsSelectTheCredential(t *testing.T) {
	for _, tt := range []struct {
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
	} {
		t.Run(tt.rule, func(t *testing.T) {
			for _, setting := range strings.Fields("EIDER_CERT= EIDER_CERT_KEY= EIDER_TOKEN_FILE= " + tt.env) {
				name, value, _ := strings.Cut(setting, "=")
				t.Setenv(name, value)
			}
			var got credentials
			app := &cli.App{Flags: remoteFlags(), Reader: strings.NewReader(tokens.New().Text())}
			app.Action = func(c *cli.Context) (err error) { got, err = parseCredentials(c); return err }
			switch err := app.Run(strings.Fields("eider " + tt.args)); {
			case tt.err != "":
				if err == nil || !strings.Contains(err.Error(), tt.err) {
					t.Errorf("error %v, want %q", err, tt.err)
				}
			case err != nil || got.cert != tt.cert || got.key != tt.key || (got.token != "") != tt.hasToken:
				t.Errorf("%+v, %v", got, err)
			}
		})
	}
}

// The admin socket would run the command with all permissions instead of those of the token.
func TestTokenFlagIsRefusedAtTheAdminSocket(t *testing.T) {
	var stderr strings.Builder
	app := newApp(strings.NewReader(tokens.New().Text()), io.Discard, &stderr)
	status := runApp(t.Context(), app, []string{"eider", "zone", "list", "-d", t.TempDir(), "--token-file", "-"})
	if status != exitUsage || !strings.Contains(stderr.String(), "ignores tokens") {
		t.Errorf("status %d: %s", status, &stderr)
	}
}
