package secure_test

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"log"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redfence/redfence/server/secure"
)

// bundleForms returns two PEM blocks in one file in forms that load, by the cause that a warning must name: "" if both must be read.
func bundleForms(a, b string) map[string][]string {
	return map[string][]string{
		"": {
			a + b, a + strings.TrimSpace(b), "\ufeff" + a + "\ufeff" + b, strings.ReplaceAll(a+b, "\n", "\r\n"),
			"# ----- ours\n" + a + "subject=CN=b\n-----\n" + b + "\x1a", a + b + "# " + strings.ReplaceAll(b, "\n", "\n# "),
		},
		"can't be read": {a + b[:93] + b[158:]}, // a line is lost
		"is not read":   {a + strings.ReplaceAll(b, "CERTIFICATE", "TRUSTED CERTIFICATE")},
	}
}

// TestMalformedPEMIsAnError checks that a file doesn't load in part if pem.Decode skips one of its blocks.
func TestMalformedPEMIsAnError(t *testing.T) {
	ca := authority(t, t.TempDir(), "a")
	a, b := text(ca.File), text(authority(t, t.TempDir(), "b").File)
	utf16 := func(s string) string { return "\xff\xfe" + strings.Join(strings.Split(s, ""), "\x00") + "\x00" }
	der, _ := pem.Decode([]byte(b))
	l := openLive(t, secure.Policy{}, issue(t, ca, "node"), a)
	for cause, forms := range map[string][]string{
		"is UTF-16":       {utf16(a + b), utf16(a) + b},
		"DER or UTF-16":   {a + utf16(b), a + string(der.Bytes)},
		"missing newline": {strings.TrimSpace(a) + b, strings.TrimSpace(a) + "\ufeff" + b, strings.ReplaceAll(a+b, "\n", " ")},
		"indentation":     {a + "  " + strings.ReplaceAll(b, "\n", "\n  "), "\t" + a + b},
		"truncated":       {a + b[:len(b)-60], a + b[:len(b)-4], a + b[:28], a + b[40:], a + b[1:], a + "#" + b},
		"damaged":         {a + b[:40] + "!" + b[41:], a + strings.ReplaceAll(b, "\n", `\n`)},
	} {
		for n, form := range forms {
			file := save(t, l.files.CA, form)
			_, errStart := secure.Open(l.files, slog.New(slog.DiscardHandler))
			_, errCommand := secure.Outgoing(secure.Files{CA: file})
			for where, err := range map[string]error{"start": errStart, "command": errCommand, "renewal": l.Reload()} {
				if err == nil || !strings.Contains(err.Error(), cause) || !strings.Contains(err.Error(), file) {
					t.Errorf("form %d of %q, %s: %v", n, cause, where, err)
				}
			}
		}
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
				if cause == "" && (message != "" || !complete) || cause != "" && !(strings.Contains(message, cause) && strings.Contains(message, file+", block 2")) {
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
