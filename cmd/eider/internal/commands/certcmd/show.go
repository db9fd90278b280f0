package certcmd

import (
	"crypto/x509"
	"fmt"
	"path/filepath"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/procedures/nodefiles"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

// certificateInfo describes a certificate in the output of --json.
type certificateInfo struct {
	File    string    `json:"file"`
	For     string    `json:"for"` // an eider URI, or CA
	From    time.Time `json:"not_before"`
	Expires time.Time `json:"expires"`
	Serial  string    `json:"serial"`
	Key     string    `json:"key"`
	Error   string    `json:"error,omitempty"`
}

func describeCertificate(file string, cert *x509.Certificate) certificateInfo {
	info := certificateInfo{
		File: file, From: cert.NotBefore.UTC(), Expires: cert.NotAfter.UTC(),
		Serial: cert.SerialNumber.Text(16), Key: cert.PublicKeyAlgorithm.String(),
	}
	if sized, ok := cert.PublicKey.(interface{ Size() int }); ok {
		info.Key += "-" + strconv.Itoa(8*sized.Size()) // the size of an RSA key, in bits
	}
	if cert.IsCA {
		info.For = fmt.Sprintf("CA %q", cert.Subject.CommonName)
		return info
	}

	name, err := pki.NameOf(cert)
	info.For = name.String()
	if err != nil {
		info.For = fmt.Sprintf("%q", cert.Subject.CommonName)
		info.Error = err.Error()
	}
	return info
}

func showCertificates(c *cli.Context) error {
	files := c.Args().Slice()
	if len(files) == 0 {
		s, err := OpenStore(c)
		if err != nil {
			return err
		}
		files = s.certificateFiles()
	}

	failed := false
	for _, file := range files {
		certs, err := pki.ReadCertificates(file)
		if err != nil {
			failed = true
			output.Notice(c, "certificate show: %v", err)
			continue
		}

		infos := make([]certificateInfo, len(certs))
		for i, cert := range certs {
			infos[i] = describeCertificate(file, cert)
			failed = failed || infos[i].Error != ""
		}
		if err := output.Each(c, infos, (*certificateInfo).String); err != nil {
			return err
		}
	}

	if failed {
		return exit.QuietError{}
	}
	return nil
}

// certificateFiles returns the files of the CA, the nodes and the operators that this directory
// should have.
func (s *Store) certificateFiles() []string {
	dir := filepath.Dir(s.CAFile)
	files := []string{s.CAFile}

	own := nodefiles.NodeID(s.Config, cmdline.FileExists)
	isHost := own != "" && !cmdline.FileExists(filepath.Join(dir, config.CAKeyName))
	for _, n := range s.Config.Nodes {
		if file := s.nodeCertFile(n); !isHost || n.ID == own || cmdline.FileExists(file) { // a host has only its own
			files = append(files, file)
		}
	}

	for _, name := range config.Operators(dir) {
		file, _ := config.OperatorFiles(dir, name)
		files = append(files, file)
	}
	return files
}

func (i *certificateInfo) String() string {
	note := "expires " + i.Expires.Format("2006-01-02 15:04")
	if left := time.Until(i.Expires); left <= 0 {
		note = "EXPIRED " + i.Expires.Format("2006-01-02 15:04")
	} else if left < pki.WarnBefore {
		note += ", in " + strconv.Itoa(int(left/(24*time.Hour))) + " days"
	}
	if i.Error != "" {
		note += "; " + i.Error
	}
	return fmt.Sprintf("%s: %s, %s, %s", i.File, i.For, i.Key, note)
}
