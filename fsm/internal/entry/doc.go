// Package entry defines the entries of the log, the batches and commands in them, and their bytes, which docs/format.md describes.
//
// The encoder writes every version from VersionMin to Version. The decoder accepts only what the encoder can write, never panics, and
// allocates in proportion to its input. The package doesn't know what a command does. Package fsm exports its types.
package entry
