package connect

import (
	"flag"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cmd/eider/internal/installed"
	"github.com/eider-dns/eider/cmd/eider/internal/option"
)

func TestQueryAddressComesFromTheService(t *testing.T) {
	defer func(root string) { installed.Root = root }(installed.Root)
	t.Chdir(t.TempDir()) // the relative path of the socket is short enough
	t.Setenv(option.SocketVariable, "")
	for _, tt := range []struct{ dir, status, want, wantErr string }{
		{"running", `{"id":"ns1","query_addrs":["192.0.2.1:53","[2001:db8::1]:53"]}`, "192.0.2.1:53", ""},
		{"witness", `{"id":"nas","witness":true}`, "", "node nas on this host answers no queries"},
		{"stopped", "", "", "sudo systemctl start eider"},
	} {
		installed.Root = tt.dir
		if err := os.MkdirAll(installed.DataDir(), 0o700); err != nil {
			t.Fatal(err)
		}
		listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: filepath.Join(installed.DataDir(), config.AdminSocketName)})
		if err != nil {
			t.Fatal(err)
		}
		listener.SetUnlinkOnClose(false)
		if tt.status == "" {
			listener.Close()
		}
		respond := func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, tt.status) }
		server := &http.Server{Handler: http.HandlerFunc(respond)}
		go func() { _ = server.Serve(listener) }()
		got, err := LocalQueryAddress(cli.NewContext(&cli.App{}, flag.NewFlagSet("", flag.ContinueOnError), nil))
		server.Close()
		if got != tt.want || (err == nil) != (tt.wantErr == "") || (err != nil && !strings.Contains(err.Error(), tt.wantErr)) {
			t.Errorf("%s: got %q, %v", tt.dir, got, err)
		}
	}
}
