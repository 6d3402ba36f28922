// Package settings reads flags, REDFENCE_* variables, the configuration file and secrets, as people write them.
//
// A flag overrides its variable, which overrides the file. A value is read as it was meant, or gets a warning or an error that names its
// source; no message contains a secret. Read serve.go for the settings of a node, then sources.go and reading.go.
package settings
