package acmecert

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"github.com/eider-dns/eider/store/newfile"
)

// state is the content of the file. With a single file, no crash separates a certificate from its key.
type state struct {
	accountKeys
	PEM       string  `json:"pem"`        // the private key, and the chain
	Directory string  `json:"directory"`  // of the CA that has issued it
	OrderedBy string  `json:"ordered_by"` // URL of the account that may name it as a predecessor
	Renewal   renewal `json:"renewal"`
	Pause     pause   `json:"pause"`

	Verified    string   `json:"verified,omitempty"`     // fingerprint of the last options with which the account has worked
	Issuers     []string `json:"issuers,omitempty"`      // names of that CA in CAA records
	PreviousPEM string   `json:"previous_pem,omitempty"` // like PEM, for the name before the last change of name
}

// readState returns the usable parts of a file, also together with an error.
func readState(file string) (s state, pair *tls.Certificate, err error) {
	data, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &s)
	}
	if err == nil && s.PEM != "" {
		pair = new(tls.Certificate)
		*pair, err = tls.X509KeyPair([]byte(s.PEM), []byte(s.PEM))
	}
	if err != nil {
		return s, nil, fmt.Errorf("%s: %w", file, err)
	}
	return s, pair, nil
}

func (s *state) write(file string) error {
	if err := newfile.Replace(file, 0o600, func(w io.Writer) error { return json.NewEncoder(w).Encode(s) }); err != nil {
		return fmt.Errorf("cannot write %s: %w", file, err)
	}
	return nil
}
