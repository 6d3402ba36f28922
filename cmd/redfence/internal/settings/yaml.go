package settings

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/redfence/redfence/internal/oddspace"
)

// searchedLinesMax is the length of the longest file in which the line of a syntax error is searched. The search takes quadratic time.
const searchedLinesMax = 1000

var (
	errNotMapping = errors.New(`expected lines of the form "name: value", with a space after the colon`)
	errDocuments  = errors.New("expected one YAML document: remove the --- between settings")
)

// parseMapping parses a YAML document that is a mapping, or empty.
func parseMapping(text string) (*yaml.Node, error) {
	var doc yaml.Node
	var more any
	decoder := yaml.NewDecoder(strings.NewReader(text))
	err := decoder.Decode(&doc)
	if err == nil {
		err = decoder.Decode(&more)
	}
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return nil, err
	case more != nil:
		return nil, errDocuments
	case len(doc.Content) == 0 || doc.Content[0].Tag == "!!null":
		return &yaml.Node{Kind: yaml.MappingNode}, nil
	case doc.Content[0].Kind != yaml.MappingNode:
		return nil, errNotMapping
	}
	return doc.Content[0], nil
}

// lineOfKey returns the line of a key of a mapping, or 0 if the key was merged from another one.
func lineOfKey(mapping *yaml.Node, key string) int {
	for i := 0; i < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return mapping.Content[i].Line
		}
	}
	return 0
}

// plainly returns an error of the YAML decoder in one line, without the types of this program.
func plainly(err error) error {
	if wrong, ok := errors.AsType[*yaml.TypeError](err); ok {
		err = errors.New(wrong.Errors[0])
	}
	if text := err.Error(); strings.Contains(text, "cannot unmarshal") || strings.Contains(text, "unhashable type") {
		return errNotMapping
	}
	return err // a syntax error, or a duplicate key
}

var (
	lineBreak = regexp.MustCompile(`\r\n?|\n`)
	firstWord = regexp.MustCompile(`\w[\w-]*`)
	keyLine   = regexp.MustCompile(`^\s*["']?[\w-]+["']?\s*:(\s|$)`)
	itemLine  = regexp.MustCompile(`^[\s\pZ]*-[\s\pZ]`)
)

// syntaxError returns an error of parseMapping with the line, the setting and the fix. It quotes no values, which may be passwords.
// The parser reports no line or a neighboring one, so the line is taken to be the one after the longest valid beginning of the file.
func syntaxError(fs *pflag.FlagSet, file, text string, err error) error {
	lines := lineBreak.Split(text, searchedLinesMax+1)
	// A flow mapping, as in JSON, has no valid beginning.
	if errors.Is(err, errDocuments) || len(lines) > searchedLinesMax || strings.HasPrefix(text, "{") {
		return fmt.Errorf("%s: %w", file, plainly(err))
	}
	for i := len(lines) - 1; ; i-- { // an empty beginning is valid
		before, err := parseMapping(strings.Join(lines[:i], "\n"))
		if err != nil {
			continue
		}
		place, key := fmt.Sprintf("%s:%d", file, i+1), firstWord.FindString(lines[i])
		if n := len(before.Content); itemLine.MatchString(lines[i]) {
			if n == 0 {
				return fmt.Errorf("%s: %w", place, errNotMapping)
			}
			key = before.Content[n-2].Value
		}
		if fs.Lookup(strings.ToLower(key)) != nil {
			place += ": " + key
		}
		return fmt.Errorf("%s: %w", place, lineError(lines[i]))
	}
}

// lineError returns the likely reason why YAML refuses a line.
func lineError(line string) error {
	content, _, _ := strings.Cut(line, " #")
	if err := oddspace.Check(content); err != nil {
		return err
	}
	switch {
	case !utf8.ValidString(line):
		return errors.New("invalid UTF-8: save the file as UTF-8, and check the line for accents and no-break spaces")
	case strings.HasPrefix(strings.TrimLeft(line, " "), "\t"):
		return errors.New("YAML allows no tab in the indentation: use spaces")
	case strings.HasPrefix(line, "```"):
		return errors.New("remove the Markdown code fence")
	case !keyLine.MatchString(line) && !itemLine.MatchString(line):
		return errNotMapping
	case yaml.Unmarshal([]byte(line), new(yaml.Node)) == nil:
		return errors.New("wrong indentation: align all settings, and align the items of a list below a line with only its name")
	}
	return errors.New("invalid YAML: quote the value, as in name: 'value', and close each quote and bracket")
}
