package main

import (
	"regexp"
	"runtime/debug"
)

// number is the version of this source. The Makefile reads this line.
const number = "0.9.0"

// version is the version of this binary. The Makefile sets it through the linker.
var version string

func init() {
	if version == "" {
		info, _ := debug.ReadBuildInfo()
		version = recordedVersion(info)
	}
}

// pseudoVersion matches the module version that Go gives a commit without a tag.
var pseudoVersion = regexp.MustCompile(`\d{14}-([0-9a-f]{8})[0-9a-f]{4}(\+dirty)?$`)

// recordedVersion returns the tag of the build if it has one. Otherwise it returns the number, with the commit if Go has recorded it:
// hash checks and the console must tell two builds of one number apart.
func recordedVersion(info *debug.BuildInfo) string {
	if info == nil || info.Main.Version == "" || info.Main.Version == "(devel)" {
		return number
	}
	switch m := pseudoVersion.FindStringSubmatch(info.Main.Version); {
	case m == nil:
		return info.Main.Version
	case m[2] != "":
		return number + "+" + m[1] + "-dirty"
	default:
		return number + "+" + m[1]
	}
}
