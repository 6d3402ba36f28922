package compat_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// havePackages returns an error that names the missing ones of the Debian packages in the folder's packages.txt, or the program if
// it is not on PATH.
func havePackages(folder, program string) error {
	text, err := os.ReadFile(filepath.Join(folder, "packages.txt"))
	if err != nil {
		return err
	}
	packages := strings.Fields(string(text))
	// Its status only says that some package is unknown, which the output shows too.
	out, _ := exec.Command("dpkg-query", append([]string{"-W", "-f", "${db:Status-Status} ${Package}\n"}, packages...)...).Output()
	lines := strings.Split(string(out), "\n")
	missing := slices.DeleteFunc(packages, func(p string) bool { return slices.Contains(lines, "installed "+p) })
	if len(missing) > 0 {
		return fmt.Errorf("the Debian packages %s", strings.Join(missing, " "))
	}
	return havePrograms(program)
}

// havePrograms returns an error that names the first of the programs that is not on PATH.
func havePrograms(names ...string) error {
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			return fmt.Errorf("%s on PATH", name)
		}
	}
	return nil
}
