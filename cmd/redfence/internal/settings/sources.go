package settings

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/redfence/redfence/cmd/redfence/internal/exit"
	"github.com/redfence/redfence/internal/oddspace"
	"github.com/redfence/redfence/server/secure"
)

// Names of the flags of serve that are not settings themselves.
const (
	ConfigFlag      = "config"
	PrintConfigFlag = "print-config"
)

// layer is one source of settings, by flag name.
type layer map[string]string

// Load sets the flags that are not on the command line from their variables, else from the file, which may be "", else from the
// defaults of the package or image. It records the conflicts with the file for LogOverrides.
func Load(fs *pflag.FlagSet, file string, lookup func(string) (string, bool)) error {
	fromFile, err := fileLayer(fs, file)
	if err != nil {
		return err
	}
	fs.VisitAll(func(f *pflag.Flag) {
		if err != nil || !isSetting(f) {
			return
		}
		value, inFile := fromFile[f.Name]
		fromEnv, inEnv := lookup(VariableOf(f.Name))
		packaged, hasDefault := lookup(DefaultVariableOf(f.Name))
		source := file + ": " + f.Name
		switch {
		case f.Changed:
			source = "--" + f.Name
		case inEnv:
			source, value = VariableOf(f.Name), fromEnv
		case !inFile && !hasDefault:
			return
		case !inFile:
			source, value = DefaultVariableOf(f.Name), packaged
		case hasDefault && value != packaged:
			_ = fs.SetAnnotation(f.Name, replacedDefault, []string{DefaultVariableOf(f.Name)}) // it fails only for an unknown flag
		}
		if inFile && (f.Changed || inEnv) {
			_ = fs.SetAnnotation(f.Name, overriddenBy, []string{source})
		}
		if !f.Changed {
			err = fs.Set(f.Name, value)
			if err != nil {
				err = exit.Usagef("%s: %v", source, cmp.Or(oddspace.Check(value), valueError(err)))
			}
		}
	})
	return err
}

// Annotations of a flag that is in the file and in another source. Each has the name of that source.
const (
	overriddenBy    = "overridden-by"
	replacedDefault = "replaced-default"
)

// LogOverrides logs each setting of the file that has no effect, or that replaces a default of the package. It logs no value: one may
// be a secret that was written in the place of its file's name.
func LogOverrides(log *slog.Logger, fs *pflag.FlagSet, file string) {
	fs.VisitAll(func(f *pflag.Flag) {
		for _, source := range f.Annotations[overriddenBy] {
			log.Warn("setting in the file is overridden", "file", file, "setting", f.Name, "by", source)
		}
		for _, source := range f.Annotations[replacedDefault] {
			log.Info("setting in the file replaces the package's default", "file", file, "setting", f.Name, "default", source)
		}
	})
}

// isSetting reports whether a flag may also be in the file and the environment.
func isSetting(f *pflag.Flag) bool {
	return f.Name != ConfigFlag && f.Name != PrintConfigFlag && f.Name != "help"
}

// VariableOf returns the name of a flag's environment variable.
func VariableOf(flag string) string {
	return variablePrefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// DefaultVariableOf returns the name of the variable by which a package or an image changes the default of a flag of serve.
func DefaultVariableOf(flag string) string { return VariableOf("default-" + flag) }

// fileLayer reads a YAML file of settings. An unknown key is an error, so that a misspelt setting is
// not ignored.
func fileLayer(fs *pflag.FlagSet, file string) (layer, error) {
	if file == "" {
		return layer{}, nil
	}
	data, err := secure.ReadText(file)
	if err != nil {
		return nil, exit.Usagef("%w", err)
	}
	l, err := parseLayer(fs, file, string(data))
	if err != nil {
		return nil, exit.Usagef("%w", cmp.Or(redisConfError(fs, file, string(data)), err))
	}
	return l, nil
}

// parseLayer parses the contents of a YAML file of settings.
func parseLayer(fs *pflag.FlagSet, file, text string) (layer, error) {
	mapping, err := parseMapping(text)
	if err != nil {
		return nil, syntaxError(fs, file, text, err)
	}
	var values map[string]yaml.Node
	if err := mapping.Decode(&values); err != nil {
		return nil, fmt.Errorf("%s: %w", file, plainly(err))
	}
	l := layer{}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		name, value := strings.ToLower(key), values[key]
		flag, line := fs.Lookup(name), cmp.Or(lineOfKey(mapping, key), value.Line)
		if flag == nil || !isSetting(flag) {
			return nil, fmt.Errorf("%s:%d: %w", file, line, unknownKey(fs, key, &value))
		}
		if _, ok := l[name]; ok {
			return nil, fmt.Errorf("%s:%d: %s is set twice", file, line, name)
		}
		l[name], err = valueOf(flag, &value)
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %s: %w", file, line, name, err)
		}
	}
	return l, nil
}

// unknownKey returns the error for a key of the file that is no setting.
func unknownKey(fs *pflag.FlagSet, key string, value *yaml.Node) error {
	if advice := counterpart(key); advice != "" {
		return errors.New(advice)
	}
	if err := oddspace.Check(key); err != nil {
		return fmt.Errorf("unknown setting %q: %w", key, err)
	}
	if value.Kind == yaml.MappingNode {
		return fmt.Errorf("unknown setting %q: the file has no sections; write each setting at the top level, with the name of its flag", key)
	}
	like, _ := nearestFlag(fs, key, isSetting)
	return fmt.Errorf("unknown setting %q (did you mean %s?)", key, like)
}

// nearestFlag is nearest for the names of the eligible flags. It ignores letter case, and takes an underscore for a dash.
func nearestFlag(fs *pflag.FlagSet, name string, eligible func(*pflag.Flag) bool) (best string, near bool) {
	var names []string
	fs.VisitAll(func(f *pflag.Flag) {
		if eligible(f) {
			names = append(names, f.Name)
		}
	})
	return nearest(strings.ToLower(strings.ReplaceAll(name, "_", "-")), names)
}

// valueOf returns a value of the file as the text that the flag takes. A list becomes its items with commas
// between them.
func valueOf(flag *pflag.Flag, node *yaml.Node) (string, error) {
	switch node.Kind {
	case yaml.ScalarNode:
		if node.Tag == "!!null" {
			return "", nil
		}
		if !strings.HasPrefix(node.Tag, "!!") || node.Tag == "!!binary" {
			return "", fmt.Errorf("expected a plain value, without the tag %s: quote a value that begins with !", node.Tag)
		}
		return node.Value, nil
	case yaml.SequenceNode:
		if !isList(flag) {
			return "", errors.New("expected a plain value, not a list: quote a value that begins with [")
		}
		items := make([]string, len(node.Content))
		for i, item := range node.Content {
			if item.Kind != yaml.ScalarNode {
				return "", errors.New("expected a list of plain values; quote those that end with a colon")
			}
			var err error
			items[i], err = valueOf(flag, item)
			if err != nil {
				return "", err
			}
		}
		if len(items) == 0 {
			return "none", nil
		}
		return strings.Join(items, ","), nil
	}
	return "", errors.New("expected a plain value or a list: quote a value that begins with { or *")
}

// Print writes the settings in force as a file for --config.
func Print(fs *pflag.FlagSet, w io.Writer) error {
	doc := &yaml.Node{Kind: yaml.MappingNode}
	fs.VisitAll(func(f *pflag.Flag) {
		if isSetting(f) {
			var value yaml.Node
			value.SetString(f.Value.String())
			if t := f.Value.Type(); t == "int" || t == "bool" || t == "priority" {
				value.Tag = ""
			}
			doc.Content = append(doc.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: f.Name}, &value)
		}
	})
	enc := yaml.NewEncoder(w)
	if err := enc.Encode(doc); err != nil {
		return err
	}
	return enc.Close()
}
