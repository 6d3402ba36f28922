package secure_test

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"log"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redfence/redfence/server/secure"
)

// bundleForms returns two PEM blocks in one file in several forms, by the cause that a message must name: "" if both must be read.
func bundleForms(a, b string) map[string][]string {
	utf16 := func(s string) string { return "\xff\xfe" + strings.Join(strings.Split(s, ""), "\x00") + "\x00" }
	der, _ := pem.Decode([]byte(b))
	return map[string][]string{
		"": {
			a + b, a + "\ufeff" + b, strings.TrimSpace(a) + b, utf16(a + b), utf16(a) + utf16(b), a + utf16(b), utf16(a) + b,
			strings.ReplaceAll(a+b, "\n", "\r\n"), strings.ReplaceAll(a+b, "\n", "\r"), strings.ReplaceAll(a+b, "\n", " "),
			strings.ReplaceAll(a+b, "\n", " \n\t"), "# ----- ours\n" + a + "subject=CN=b\n-----\n" + b + "\x1a",
			a + b + "# " + strings.ReplaceAll(b, "\n", "\n# "),
		},
		"truncated":         {a + b[:len(b)-60], a + b[:len(b)-4], a + b[:28]},
		"no complete BEGIN": {a + b[:9], a + b[40:], a + b[1:], a + "#" + b},
		"damaged":           {a + b[:40] + "!" + b[41:], a + strings.ReplaceAll(b, "\n", `\n`)},
		"can't be read":     {a + b[:93] + b[158:]}, // a line is lost
		"DER":               {a + string(der.Bytes)},
		"is not read":       {a + strings.ReplaceAll(b, "CERTIFICATE", "TRUSTED CERTIFICATE")},
	}
}

// TestEveryBlockIsReadOrReported checks files with CAs and with a chain: at a start, at a renewal, and in a command.
func TestEveryBlockIsReadOrReported(t *testing.T) {
	var commandLog bytes.Buffer
	log.SetOutput(&commandLog) // where the default logger of slog writes
	defer log.SetOutput(os.Stderr)
	root := authority(t, t.TempDir(), "root")
	signer := must(root.NewCA("signer"))
	pair := must(signer.IssueWith("node"))
	leaf, cas := strings.TrimSuffix(text(pair.Cert), text(signer.File)), x509.NewCertPool()
	cas.AppendCertsFromPEM([]byte(leaf + text(signer.File)))
	for cause, forms := range bundleForms(leaf, text(signer.File)) {
		for n, form := range forms {
			file := save(t, filepath.Join(t.TempDir(), "bundle"), form)
			check := func(where, message, file string, complete bool) {
				if cause == "" && (message != "" || !complete) || cause != "" && !(strings.Contains(message, cause) && strings.Contains(message, file+", line ")) {
					t.Errorf("form %d of %q, %s: complete %v, message %q", n, cause, where, complete, message)
				}
			}
			commandLog.Reset()
			config := must(secure.Outgoing(secure.Files{CA: file}))
			check("CAs of a command", commandLog.String(), file, config.RootCAs.Equal(cas))
			commandLog.Reset()
			config = must(secure.Outgoing(secure.Files{Cert: file, Key: pair.Key}))
			check("chain of a command", commandLog.String(), file, len(must(config.GetClientCertificate(nil)).Certificate) == 2)

			l := openLive(t, secure.Policy{}, pair, form)
			check("CAs at a start", l.log.String(), l.files.CA, l.ForClient("").RootCAs.Equal(cas))
			l = openLive(t, secure.Policy{}, secure.Files{Cert: file, Key: pair.Key}, text(root.File))
			check("chain at a start", l.log.String(), l.files.Cert, len(l.ForClient("").Certificates[0].Certificate) == 2)
			save(t, l.files.CA, form)
			message := ""
			if err := l.Reload(); err != nil {
				message = err.Error()
			}
			check("CAs at a renewal", message, l.files.CA, l.ForClient("").RootCAs.Equal(cas))
		}
	}
}
