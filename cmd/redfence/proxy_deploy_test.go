package main

import (
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/redfence/redfence/cmd/redfence/internal/settings"
	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/freeport"
)

// TestProxyDeployment checks the lines on which the proxy relies. Only make ci-full runs them in systemd, podman and Kubernetes.
func TestProxyDeployment(t *testing.T) {
	for file, lines := range map[string][]string{
		"deploy/redfence-proxy.service": {"\nType=notify\n", "\nRuntimeDirectoryPreserve=yes\n", "\nUMask=0007\n"},
		"deploy/Dockerfile":             {"\nENV " + settings.HealthSocketVariable + "=/"},
		"docs/kubernetes.md":            {" resources: {requests: {cpu: "},
	} {
		for _, line := range lines {
			if !strings.Contains(testenv.ReadFile(t, "../../"+file), line) {
				t.Errorf("%s lacks %q", file, line)
			}
		}
	}
}

// TestLocalClusterStopsABusyProxy checks that Ctrl-C ends make cluster although the proxy would wait for its clients.
func TestLocalClusterStopsABusyProxy(t *testing.T) {
	dir := t.TempDir()
	stub := "#!/bin/sh\nif [ $1 = proxy ]; then trap '' TERM; touch $0.up; sleep 20; touch $0.waited; else exec sleep 20; fi\n"
	if err := os.WriteFile(dir+"/stub", []byte(stub), 0o700); err != nil {
		t.Fatal(err)
	}
	exists := func(file string) bool {
		_, err := os.Stat(dir + "/" + file)
		return err == nil
	}
	var said strings.Builder
	script := exec.Command("../../deploy/local-cluster", dir+"/stub", dir+"/data", strconv.Itoa(freeport.Cluster(t)))
	script.Stderr = &said
	if err := script.Start(); err != nil {
		t.Fatal(err)
	}
	retry(func() (string, bool) { return "", exists("stub.up") })
	script.Process.Signal(syscall.SIGTERM)
	if err := script.Wait(); err != nil || !exists("stub.up") || exists("stub.waited") || strings.Contains(said.String(), "Killed") {
		t.Errorf("%v; the proxy ran: %v, and was waited for: %v\n%s", err, exists("stub.up"), exists("stub.waited"), &said)
	}
}
