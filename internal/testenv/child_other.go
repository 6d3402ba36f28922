//go:build !linux

package testenv

import "syscall"

// ChildAttr returns empty attributes: only Linux can kill a child process when the test process dies.
func ChildAttr() *syscall.SysProcAttr { return &syscall.SysProcAttr{} }
