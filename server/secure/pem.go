package secure

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"regexp"
	"strings"
)

// These match the boundaries of blocks that are not commented out.
var (
	beginLine      = regexp.MustCompile(`(?m)^[^#\n]*-----BEGIN`)
	endLine        = regexp.MustCompile(`(?m)^[^#\n]*-----END`)
	misplacedBegin = regexp.MustCompile(`(?m)^[^#\n]+-----BEGIN`)
)

// readPEM returns the blocks of a file. It returns an error if there is none, or if pem.Decode has skipped one, which that function
// doesn't report. fromDER is the openssl command that converts such a file.
func readPEM(name, fromDER string) ([]*pem.Block, error) {
	text, err := ReadText(name)
	if err != nil {
		return nil, err
	}
	text = bytes.ReplaceAll(text, []byte(utf8Mark), nil) // concatenated files have a mark each
	var blocks []*pem.Block
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		blocks = append(blocks, block)
	}
	begins, ends := len(beginLine.FindAll(text, -1)), len(endLine.FindAll(text, -1))
	switch {
	case len(text) == 0:
		return nil, fmt.Errorf("%s is empty", name)
	case begins == 0:
		return nil, fmt.Errorf("%s is not a PEM file; if it is DER, convert it: openssl %s -inform der -in %s -out new.pem", name, fromDER, name)
	case bytes.Contains(text, []byte{0}):
		return nil, fmt.Errorf("%s has NUL bytes: a part of it is DER or UTF-16, not PEM", name)
	case begins == len(blocks) && ends == len(blocks):
		return blocks, nil
	case misplacedBegin.Match(text):
		return nil, fmt.Errorf("%s: -----BEGIN must start a line: remove the indentation, or add the missing newline before it", name)
	}
	return nil, fmt.Errorf("%s is truncated or damaged (BEGIN lines: %d, END lines: %d, readable blocks: %d)", name, begins, ends, len(blocks))
}

// bundle is the certificates of one file.
type bundle struct {
	certs   []*x509.Certificate
	skipped []error // one for each block that is neither a usable certificate nor a key
}

// readBundle reads the certificates of a file, and returns an error if it has none.
func readBundle(name string) (bundle, error) {
	blocks, err := readPEM(name, "x509")
	if err != nil {
		return bundle{}, err
	}
	var b bundle
	for n, block := range blocks {
		switch {
		case block.Type == "CERTIFICATE":
			if cert, err := x509.ParseCertificate(block.Bytes); err != nil {
				b.skipped = append(b.skipped, fmt.Errorf("%s, block %d: the certificate can't be read: %w", name, n+1, err))
			} else {
				b.certs = append(b.certs, cert)
			}
		case !strings.HasSuffix(block.Type, "PRIVATE KEY") && !strings.HasSuffix(block.Type, "PARAMETERS"): // one file may have key and chain
			b.skipped = append(b.skipped, fmt.Errorf("%s, block %d: the type %s is not read, only CERTIFICATE", name, n+1, block.Type))
		}
	}
	switch {
	case len(b.certs) > 0:
		return b, nil
	case len(b.skipped) > 0:
		return bundle{}, b.skipped[0]
	}
	return bundle{}, fmt.Errorf("%s: there is no certificate in it", name)
}

// pool returns certificates as a pool, and nil for none.
func pool(certs []*x509.Certificate) *x509.CertPool {
	if len(certs) == 0 {
		return nil
	}
	p := x509.NewCertPool()
	for _, c := range certs {
		p.AddCert(c)
	}
	return p
}
