//go:build linux

// Package kubernetes_test runs the Helm chart and docs/kubernetes.md on a real control plane. kubelet_test.go stands in for the kubelet.
package kubernetes_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// dirVariable is set in the process that has namespaces of its own.
const dirVariable = "KUBERNETES_TEST_DIR"

const (
	repository = "localhost/redfence"
	tag        = "test"
)

// dir has the data and the logs of all processes.
var dir = os.Getenv(dirVariable)

func TestMain(m *testing.M) {
	if os.Getenv("KUBE_APISERVER") == "" || os.Getuid() != 0 {
		fmt.Println("NOT RUN: tests/kubernetes, which needs make kubernetes and root")
		if os.Getenv("CI") != "" {
			os.Exit(1)
		}
		return
	}
	if dir == "" {
		os.Exit(isolated())
	}
	setUpMachine()
	startControlPlane()
	ctx, stop := context.WithCancel(context.Background())
	go runKubelet(ctx)
	code := m.Run()
	stop()
	must(shell(dir, "podman rm --all --force --time 0"))
	os.Exit(code)
}

// isolated runs the tests again with a network, mounts and processes of their own, which all end with them.
func isolated() int {
	dir := must(filepath.Abs("../../tmp/kubernetes"))
	fatal(errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o755)))
	cmd := exec.Command("unshare", append([]string{"--net", "--mount", "--pid", "--kill-child", "--mount-proc"}, os.Args...)...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), dirVariable+"="+dir), os.Stdout, os.Stderr
	if err := cmd.Run(); err != nil {
		log.Printf("%v; the logs are in tmp/kubernetes", err)
		return 1
	}
	return 0
}

// setUpMachine makes the network of the pods, their image, and the commands that the manual calls.
func setUpMachine() {
	for name, value := range map[string]string{
		"PATH": dir + "/bin:" + os.Getenv("PATH"), "IMAGE": repository, "TAG": tag, "KUBECONFIG": dir + "/kubeconfig", "KUBECACHEDIR": dir + "/cache",
		"CONTAINERS_CONF": dir + "/containers.conf", "CONTAINERS_STORAGE_CONF": dir + "/storage.conf", "NO_PROXY": "*", "no_proxy": "*",
	} {
		fatal(os.Setenv(name, value))
	}
	must(shell(dir, `
		mkdir bin pods volumes && touch resolv.conf && echo 127.0.0.1 localhost >hosts
		ln -s "$HELM" bin/helm && ln -s "$OLDPWD/testdata/kubectl" bin/kubectl
		dir=$PWD && . "$OLDPWD/../packages/podman-settings"
		mount -t tmpfs none /run && mount -t tmpfs none /dev/shm
		mount --bind hosts /etc/hosts && mount --bind resolv.conf /etc/resolv.conf
		ip link set lo up
		ip link add pods type bridge && ip addr add 10.244.0.1/16 dev pods && ip link set pods up && ip route add default dev pods
		echo 1 >/proc/sys/net/ipv4/ip_forward
		make -C "$OLDPWD/../.." image ENGINE=podman IMAGE="$IMAGE:$TAG"`))
}

// shell runs a script in a directory, and returns its output.
func shell(in, script string, env ...string) (string, error) {
	cmd := exec.Command("bash", "-euo", "pipefail", "-c", `cd "$0"`+"\n"+script, in)
	cmd.Env = append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out)), err
}

// fatal ends the process after an error of the test's own machinery.
func fatal(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func must[T any](v T, err error) T {
	fatal(err)
	return v
}

const (
	poll     = 100 * time.Millisecond
	patience = 3 * time.Minute
)

// retry calls f until it succeeds, and returns its last error if that takes too long.
func retry(f func() error) error {
	deadline := time.Now().Add(patience)
	for tick := time.Tick(poll); ; <-tick {
		if err := f(); err == nil || time.Now().After(deadline) {
			return err
		}
	}
}
