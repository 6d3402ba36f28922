package secretcheck

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// private is part of the values below, and must not be in any error.
const private = "9f86d081884c7d65"

var (
	hex32    = strings.Repeat(private, 4)
	otherHex = strings.Repeat("0123456789abcdef", 4)
)

// wantError checks that err has the text want, or is nil if want is "".
func wantError(t *testing.T, input string, err error, want string) {
	t.Helper()
	got := fmt.Sprint(err)
	if (err == nil) != (want == "") || !strings.Contains(got, want) || strings.Contains(got, private) {
		t.Errorf("%q: got %s, want %q", input, got, want)
	}
}

// wrapped returns n bytes in base64, in lines of a width.
func wrapped(n, width int) string {
	data := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data) // it never fails
	var text strings.Builder
	for line := range slices.Chunk([]byte(base64.StdEncoding.EncodeToString(data)), width) {
		fmt.Fprintf(&text, "%s\n", line)
	}
	return text.String()
}

// TestOneRuleForAllValues checks each form as a password and as a cluster secret.
func TestOneRuleForAllValues(t *testing.T) {
	file := filepath.Join(t.TempDir(), private)
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for want, values := range map[string][]string{
		"": {
			hex32, "#k3$Vq!x9@Lm2&Zp7", "$k3Vq8x9TLm2aZp7w", "$" + private, ";k3$Vq!x9@Lm2&Zp7", "//k3Vq8x9TLm2aZp7w+Q1A==", "/" + private,
			`"k3$Vq"x9@Lm2&Zp7"`, "{{k3$Vq!x9@Lm2&Zp7", "%k3Vq8x9TLm2aZp7w%", "a secret of the cluster", "pässwörter sind länger",
		},
		"is empty": {""},
		"is a comment": {
			"# Ansible managed", "#Managed by Puppet", "; " + private, "// " + private, "-- " + private, "/* " + private + " */",
			"<!-- " + private + " -->", "REM " + private, "####################", "#-------------------", "# g\xe9n\xe9r\xe9 par un outil",
		},
		"followed by a comment": {private + " # production", private + "\t;production"},
		"not expanded": {
			"${CLUSTER_SECRET}", "${SECRET:-" + private + "}", "$(cat /run/secret)", "$REDFENCE_CLUSTER_SECRET", "$redis_password", "{{ vault_secret }}",
			"${{ secrets.REDFENCE }}", "<%= @secret %>", "%REDIS_PASSWORD%", "@SECRET@", "__SECRET__", "#{secret}", "((secret))", "$env:SECRET",
			"<your-secret-here>", private + "-${SUFFIX}", "production-<no value>",
		},
		"no value":           {"<no value>", "<nil>", "null", "None", "undefined", "false", "OFF"},
		"quotes":             {`"` + private + `"`, "'" + private + "'", `""`, "“" + private + "”"},
		"name of a setting":  {"REDFENCE_CLUSTER_SECRET=", "export PASSWORD=" + private, "password: " + private, "requirepass " + private},
		"path of a file":     {file, "/run/secrets/" + private, "/etc/redfence/" + private},
		"ends with a newl":   {private + "\n"},
		"ends with a carr":   {private + "\r"},
		"ends with an invis": {private + "\u200b"},
		"begins with white":  {"\t" + private},
		"byte-order mark":    {"\ufeff" + private},
		"several lines":      {private + "\n" + private, private + "\r" + private},
		"no-break space":     {private + "\u00a0~*"},
	} {
		for _, value := range values {
			wantError(t, value, Password(value), want)
			wantError(t, value, ClusterSecrets([]string{value}), want)
			wantError(t, value, ClusterSecrets([]string{hex32, value}), want)
			wantError(t, value, ACLRules([]string{"on", ">good", ">" + value}), want)
		}
	}
}

func TestPasswordFile(t *testing.T) {
	for text, want := range map[string]string{
		private:                              "",
		private + "\r\n\r\n \r\n":            "",
		private + "\n# rotated in March\n":   "",
		"\n" + private:                       "line 1: the password is empty",
		"# Ansible managed\n" + private:      "line 1: the password is a comment",
		"#generated\n" + private:             "line 2: only line 1",
		"Password of Redfence\n\n" + private: "line 3: only line 1",
		private + " \n":                      "line 1: the password ends with whitespace",
		wrapped(64, 64):                      "line 2: the password seems wrapped",
	} {
		password, err := PasswordFile(text)
		wantError(t, text, err, want)
		if first, _, _ := strings.Cut(strings.ReplaceAll(text, "\r", ""), "\n"); password != first {
			t.Errorf("%q: the password is %q", text, password)
		}
	}
}

func TestClusterSecretFile(t *testing.T) {
	long := strings.TrimSpace(wrapped(48, 64))
	for _, want := range [][]string{
		{private}, {hex32, otherHex}, {hex32, private}, {private, hex32}, {long}, {long, hex32}, {hex32, long},
		{"#k3$Vq!x9@Lm2&Zp7", hex32}, {hex32, "#k3$Vq!x9@Lm2&Zp7"}, {"\x01\xff\xfe #" + private + "\x7f"},
	} {
		text := "\r\n " + strings.Join(want, " \r\n\r\n") + "\r\n"
		if got, err := ClusterSecretFile(text); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: got %q, %v", text, got, err)
		}
	}
	const isWrapped = "line 2: the cluster secret seems wrapped"
	for text, want := range map[string]string{
		"\n \n":                                "there is no secret",
		"# Do not edit this file\n" + hex32:    "line 1: the cluster secret is a comment",
		hex32 + "\n\n; Do not edit this file":  "line 3: the cluster secret is a comment",
		"# short\n" + hex32 + "\n" + otherHex:  "line 1: the cluster secret is a comment",
		"#" + hex32 + "\n" + otherHex:          "line 1: the cluster secret is a comment",
		otherHex + "\n//" + hex32:              "line 2: the cluster secret is a comment",
		"#generated-by-a-template\n":           "line 1: the cluster secret is a comment",
		hex32 + "\nshort":                      "line 2: the cluster secret has 5 characters, expected at least 16",
		hex32 + "\n" + otherHex + "\n" + hex32: "line 3: expected at most two",
		hex32[:60] + "\n" + hex32[60:]:         isWrapped,
		wrapped(50, 64):                        isWrapped,
		wrapped(64, 64):                        isWrapped,
		wrapped(80, 64):                        isWrapped,
		wrapped(96, 64):                        isWrapped,
		wrapped(256, 64):                       isWrapped,
		wrapped(96, 76):                        isWrapped,
	} {
		_, err := ClusterSecretFile(text)
		wantError(t, text, err, want)
	}
}

func TestHashOfNoValue(t *testing.T) {
	for password, want := range map[string]string{"": "empty password", "\n": "empty password", "null\n": "no value", "hunter2": ""} {
		wantError(t, password, ACLRules([]string{fmt.Sprintf("#%x", sha256.Sum256([]byte(password)))}), want)
	}
}

// TestGeneratedValuesPass counts the refusals of values from usual generators. Its seed is fixed, since it asserts a rate.
func TestGeneratedValuesPass(t *testing.T) {
	const (
		tries        = 5000
		alphanumeric = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
	)
	for alphabet, refusedMax := range map[string]int{
		"0123456789abcdef": 0, alphanumeric + "+/": 0, alphanumeric + "-_": 0,
		alphanumeric + "!@#$%^&*": 10, alphanumeric + "!\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~": 10,
	} {
		random := rand.New(rand.NewPCG(1, 2))
		refused := 0
		for range tries {
			value := make([]byte, 32)
			for i := range value {
				value[i] = alphabet[random.IntN(len(alphabet))]
			}
			if ClusterSecrets([]string{string(value), hex32}) != nil {
				refused++
			}
		}
		if refused > refusedMax {
			t.Errorf("%d of %d values of %q are refused", refused, tries, alphabet)
		}
	}
}
