package testenv

import "syscall"

// ChildAttr returns attributes with which the kernel kills a child process when the test process dies, as after a timeout.
func ChildAttr() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
