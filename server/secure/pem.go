package secure

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"regexp"
	"strings"
)

var (
	// encodingBytes removes what UTF-16 and byte-order marks add to ASCII. Unlike ReadText it copes with a bundle that was
	// concatenated from files in several encodings.
	encodingBytes = strings.NewReplacer("\x00", "", "\xff", "", "\xfe", "", "\xef\xbb\xbf", "")
	commentLine   = regexp.MustCompile(`(?m)^[ \t]*#[^\r\n]*`)
	beginLine     = regexp.MustCompile(`-----BEGIN ([A-Z0-9 ]+)-----`)
	// blockRemains matches what is left of a block that has lost its first line, or a part of it.
	blockRemains = regexp.MustCompile(`-----(B|END)|(BEGIN|END) CERTIFICATE`)
)

// block is a PEM block and the line of its file on which it begins.
type block struct {
	pem.Block
	line int
}

// pemFile is the content of a PEM file. Package pem skips a block that it can't read; here each leaves an error in skipped.
type pemFile struct {
	name    string
	blocks  []block
	skipped []error
}

func (f *pemFile) skip(line int, format string, args ...any) {
	f.skipped = append(f.skipped, fmt.Errorf("%s, line %d: %s", f.name, line, fmt.Sprintf(format, args...)))
}

// readPEM reads a file whatever its encoding, line ends and indentation. It returns an error if no block can be read. fromDER is the
// openssl command that converts such a file.
func readPEM(name, fromDER string) (*pemFile, error) {
	data, err := readFile(name)
	if err != nil {
		return nil, err
	}
	f := &pemFile{name: name}
	f.parse(commentLine.ReplaceAllString(encodingBytes.Replace(string(data)), ""))
	switch {
	case len(f.blocks) > 0:
		if at := indexDER(data); at >= 0 {
			f.skip(1+bytes.Count(data[:at], []byte("\n")), "a certificate in DER, not PEM")
		}
		return f, nil
	case len(f.skipped) > 0:
		return nil, f.skipped[0]
	case len(data) == 0:
		return nil, fmt.Errorf("%s is empty", name)
	}
	return nil, fmt.Errorf("%s is not a PEM file; if it is DER, convert it: openssl %s -inform der -in %s -out new.pem", name, fromDER, name)
}

// indexDER returns the offset of the first certificate in DER, or -1. One begins with two nested sequences of the long form.
func indexDER(data []byte) int {
	for i := 0; i+6 <= len(data); i++ {
		if data[i] == 0x30 && data[i+1] == 0x82 && data[i+4] == 0x30 && (data[i+5] == 0x81 || data[i+5] == 0x82) {
			return i
		}
	}
	return -1
}

func (f *pemFile) parse(text string) {
	line := 1
	between := func(s string) {
		if at := blockRemains.FindStringIndex(s); at != nil {
			f.skip(line+strings.Count(s[:at[0]], "\n"), "a block has no complete BEGIN line")
		}
	}
	begins := append(beginLine.FindAllStringSubmatchIndex(text, -1), []int{len(text)})
	between(text[:begins[0][0]])
	line += strings.Count(text[:begins[0][0]], "\n")
	for i, at := range begins[:len(begins)-1] {
		kind := text[at[2]:at[3]]
		body, rest, ended := strings.Cut(text[at[1]:begins[i+1][0]], "-----END "+kind+"-----")
		der, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(body), ""))
		switch {
		case !ended:
			f.skip(line, "the %s block is truncated: it has no END line", kind)
		case strings.Contains(kind, "ENCRYPTED") || strings.Contains(body, ",ENCRYPTED"):
			f.blocks = append(f.blocks, block{pem.Block{Type: encryptedKey}, line})
		case err != nil:
			f.skip(line, "the %s block is damaged: %v", kind, err)
		default:
			f.blocks = append(f.blocks, block{pem.Block{Type: kind, Bytes: der}, line})
		}
		line += strings.Count(body, "\n")
		between(rest)
		line += strings.Count(rest, "\n")
	}
}

const encryptedKey = "ENCRYPTED PRIVATE KEY"

// encode returns the blocks in the form that package tls reads.
func (f *pemFile) encode() (text []byte) {
	for _, b := range f.blocks {
		text = append(text, pem.EncodeToMemory(&b.Block)...)
	}
	return text
}

// bundle is the certificates of one file.
type bundle struct {
	certs   []*x509.Certificate
	skipped []error // one for each block that could not be read
}

// readBundle reads the certificates of a file, and returns an error if it has none.
func readBundle(name string) (bundle, error) {
	f, err := readPEM(name, "x509")
	if err != nil {
		return bundle{}, err
	}
	var certs []*x509.Certificate
	for _, b := range f.blocks {
		switch {
		case b.Type == "CERTIFICATE":
			if cert, err := x509.ParseCertificate(b.Bytes); err != nil {
				f.skip(b.line, "the certificate can't be read: %v", err)
			} else {
				certs = append(certs, cert)
			}
		case !strings.HasSuffix(b.Type, "PRIVATE KEY") && !strings.HasSuffix(b.Type, "PARAMETERS"): // one file may have key and chain
			f.skip(b.line, "a block of type %s is not read, only CERTIFICATE", b.Type)
		}
	}
	switch {
	case len(certs) > 0:
		return bundle{certs, f.skipped}, nil
	case len(f.skipped) > 0:
		return bundle{}, f.skipped[0]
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
