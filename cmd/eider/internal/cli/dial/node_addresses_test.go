package dial

import (
	"flag"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/installed"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
)

func TestQueryAddressComesFromTheService(t *testing.T) {
	defer func(root string) { installed.Root = root }(installed.Root)
	t.Chdir(t.TempDir()) // the relative path of the socket is short enough
	t.Setenv(option.SocketVariable, "")

	tests := []struct{ dir, status, want, wantErr string }{
		{dir: "running", status: `{"id":"ns1","query_addrs":["192.0.2.1:53","[2001:db8::1]:53"]}`, want: "192.0.2.1:53", wantErr: ""},
		{dir: "witness", status: `{"id":"nas","witness":true}`, want: "", wantErr: "node nas on this host answers no queries"},
		{dir: "stopped", status: "", want: "", wantErr: "sudo systemctl start eider"},
	}

	for _, tt := range tests {
		t.Run(tt.dir, func(t *testing.T) {
			installed.Root = tt.dir
			require.NoError(t, os.MkdirAll(installed.DataDir(), 0o700))
			listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: filepath.Join(installed.DataDir(), config.AdminSocketName)})
			require.NoError(t, err)
			listener.SetUnlinkOnClose(false)
			if tt.status == "" {
				listener.Close()
			}

			respond := func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, tt.status) }
			server := &http.Server{Handler: http.HandlerFunc(respond)}
			go func() { _ = server.Serve(listener) }()
			defer server.Close()

			got, err := LocalQueryAddress(cli.NewContext(&cli.App{}, flag.NewFlagSet("", flag.ContinueOnError), nil))

			assert.Equal(t, tt.want, got)
			if tt.wantErr == "" {
				assert.NoError(t, err)
			} else {
				assert.ErrorContains(t, err, tt.wantErr)
			}
		})
	}
}
