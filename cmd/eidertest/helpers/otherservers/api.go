package otherservers

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// APIKey is the key of PowerDNS's HTTP API.
const APIKey = "the-key-of-the-api"

// sqliteSchema is the path of the PowerDNS database schema on Debian.
const sqliteSchema = "/usr/share/doc/pdns-backend-sqlite3/schema.sqlite3.sql"

// StartAPI starts PowerDNS without zones and returns the URL of its HTTP API. The backend,
// "gsqlite3" or "lmdb", syncs each change to disk before the response.
func StartAPI(s Setup, backend string) (server *Server, url string, err error) {
	ports, err := eidertest.FreePorts(1)
	if err != nil {
		return nil, "", err
	}
	url = fmt.Sprintf("http://127.0.0.1:%d", ports[0])
	switch backend {
	case "gsqlite3":
		db := filepath.Join(s.Dir, "pdns.sqlite3")
		if err := newSQLite(db); err != nil {
			return nil, "", err
		}
		s.Options += "launch=gsqlite3\ngsqlite3-database=" + db + "\n"
	case "lmdb":
		s.Options += "launch=lmdb\nlmdb-sync-mode=sync\nlmdb-filename=" + filepath.Join(s.Dir, "pdns.lmdb") + "\n"
	default:
		return nil, "", fmt.Errorf("unknown backend %q", backend)
	}
	s.Options += fmt.Sprintf("webserver=yes\nwebserver-address=127.0.0.1\nwebserver-port=%d\napi=yes\napi-key=%s\n", ports[0], APIKey)
	if server, err = PowerDNS.Start(s); err != nil {
		return nil, "", fmt.Errorf("%w\n(Debian: pdns-backend-%s)", err, strings.TrimPrefix(backend, "g"))
	}
	err = eidertest.Until("the API of PowerDNS answers", func() bool {
		res, err := http.Get(url + "/api")
		if err != nil {
			return false
		}
		_ = res.Body.Close()
		return true
	})
	if err != nil {
		server.Stop()
		return nil, "", err
	}
	return server, url, nil
}

func newSQLite(db string) error {
	schema, err := os.Open(sqliteSchema)
	if err != nil {
		return fmt.Errorf("PowerDNS for SQLite is %w (Debian: pdns-backend-sqlite3)", ErrMissing)
	}
	defer schema.Close()
	program, err := exec.LookPath("sqlite3")
	if err != nil {
		return fmt.Errorf("sqlite3 is %w (Debian: sqlite3)", ErrMissing)
	}
	cmd := exec.Command(program, "-batch", db)
	cmd.Stdin = schema
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("sqlite3: %w\n%s", err, out)
	}
	return nil
}
