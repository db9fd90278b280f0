package https

import (
	"cmp"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"net/mail"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/node/internal/acmecert"
	"github.com/eider-dns/eider/zonefile"
)

// with returns the settings after a request. Options that it omits keep their values.
func (s settings) with(in *client.HTTPSRequest) (_ settings, err error) {
	if err := cmp.Or(s.setCA(in), s.setListener(in)); err != nil {
		return s, err
	}
	if in.Name != "" {
		s.name, err = parseHostName(in.Name)
	} else if s.name == "" && s.directory != "" {
		err = errors.New("the name for the certificate is missing; for example dns.example.org")
	}
	return s, err
}

func parseHostName(text string) (string, error) {
	name, err := zonefile.ParseName(text)
	if err == nil {
		host := strings.TrimSuffix(name.Lower().String(), ".")
		addr, _ := netip.ParseAddr(host)
		if !addr.IsValid() && !slices.ContainsFunc(strings.Split(host, "."), func(label string) bool { return !isHostLabel(label) }) {
			return host, nil
		}
	}
	return "", fmt.Errorf("invalid host name %q; use letters, digits, hyphens and dots, for example dns.example.org", text)
}

func (s *settings) setListener(in *client.HTTPSRequest) error {
	s.serve = cmp.Or(in.Serve, s.serve, serveWeb)
	s.port = cmp.Or(s.port, defaultPort)
	if !slices.Contains([]string{serveWeb, serveDynDNS, serveNone}, s.serve) {
		return fmt.Errorf("--serve: invalid value %q; expected web, dyndns or none", s.serve)
	}
	if s.serve == serveNone && (in.Port != nil || len(in.Allow) > 0) {
		return errors.New("--port and --allow have no effect without a listener; use --serve web or --serve dyndns")
	}

	if in.Port != nil {
		if *in.Port < 1 || *in.Port > 65535 {
			return fmt.Errorf("--port: invalid port %d; expected 1 to 65535", *in.Port)
		}
		s.port = strconv.Itoa(*in.Port)
	}

	if slices.Equal(in.Allow, []string{"any"}) {
		s.allow = ""
		return nil
	}
	var allow []string
	for _, text := range in.Allow {
		prefix, err := config.ParsePrefix(strings.TrimSpace(text))
		if err != nil {
			return fmt.Errorf("--allow: %w", err)
		}
		allow = append(allow, prefix.String())
	}
	s.allow = cmp.Or(strings.Join(allow, ","), s.allow)
	return nil
}

func (s *settings) setCA(in *client.HTTPSRequest) (err error) {
	wantsACME := in.AgreeTerms || cmp.Or(in.Directory, in.DirectoryCA, in.Email, in.EABID, in.EABKey) != ""
	directory := s.directory
	switch {
	case in.ClusterCA && wantsACME:
		return errors.New("--cluster-ca orders no certificate; omit it, or --agree-terms and the other options for the CA")
	case in.ClusterCA:
		directory = ""
	case wantsACME || !s.isEnabled():
		directory = cmp.Or(in.Directory, s.directory, acmecert.DefaultDirectory)
	}
	isOtherCA := directory != s.directory
	if isOtherCA {
		s.directory = directory
		s.roots = ""
		s.email = ""
		s.eabID = ""
	}
	isDefault := directory == acmecert.DefaultDirectory
	switch address, _ := mail.ParseAddress(in.Email); {
	case directory == "":
		return nil
	case isDefault && cmp.Or(in.DirectoryCA, in.EABID) != "":
		return errors.New("--directory-ca and --eab-id require --directory")
	case isOtherCA && !in.AgreeTerms && isDefault:
		return errors.New("read the terms of Let's Encrypt at https://letsencrypt.org/repository/, and add --agree-terms")
	case isOtherCA && !in.AgreeTerms:
		return fmt.Errorf("read the terms of the CA at %q, and add --agree-terms", directory)
	case in.Email != "" && (address == nil || address.Address != in.Email):
		return fmt.Errorf("--email: invalid address %q; for example hostmaster@example.org", in.Email)
	case (in.EABID == "") != (in.EABKey == ""):
		return errors.New("external account binding requires both --eab-id and a key in --eab-key-file")
	}
	if err := acmecert.CheckURL(directory); err != nil {
		return fmt.Errorf("--directory: %w", err)
	}
	s.email = cmp.Or(in.Email, s.email)
	s.eabID = cmp.Or(in.EABID, s.eabID)
	if in.DirectoryCA != "" {
		s.roots, err = onlyCertificates(in.DirectoryCA)
	}
	return err
}

// onlyCertificates drops everything else from a PEM text, since it may contain a private key.
func onlyCertificates(text string) (string, error) {
	var out []byte
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		if _, err := x509.ParseCertificate(block.Bytes); err == nil {
			out = append(out, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: block.Bytes})...)
		}
	}
	if out == nil {
		return "", errors.New("--directory-ca: no certificate found; a PEM file starts with -----BEGIN CERTIFICATE-----")
	}
	return string(out), nil
}

// parseEABKey accepts both alphabets of base64, with or without padding.
func parseEABKey(text string) ([]byte, error) {
	key, err := base64.RawURLEncoding.DecodeString(strings.NewReplacer("+", "-", "/", "_", "=", "").Replace(strings.TrimSpace(text)))
	if err != nil || len(key) == 0 {
		return nil, errors.New("--eab-key-file: invalid key; expected the base64url text that the CA has issued")
	}
	return key, nil
}
