//go:build linux

package kubernetes_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

// A pod has the fields that the stand-in for the kubelet obeys.
type pod struct {
	Metadata metadata
	Spec     struct {
		NodeName, RestartPolicy       string
		TerminationGracePeriodSeconds int
		SecurityContext               struct{ RunAsUser, RunAsGroup, FSGroup int }
		Containers                    [1]container
		InitContainers                []container
		Volumes                       []volume
	}
	ip, dir string
}

type container struct {
	Image string
	Args  []string
	Env   []variable
	Ports []struct {
		Name          string
		ContainerPort int
	}
	LivenessProbe, ReadinessProbe *probe
	Lifecycle                     struct {
		PreStop struct{ Sleep struct{ Seconds int } }
	}
	Resources       struct{ Limits struct{ Memory string } }
	SecurityContext struct{ ReadOnlyRootFilesystem bool }
	VolumeMounts    []struct {
		Name, MountPath string
		ReadOnly        bool
	}
}

type probe struct {
	HTTPGet                                         struct{ Path, Port, Scheme string }
	PeriodSeconds, TimeoutSeconds, FailureThreshold int
}

func seconds(n int) time.Duration { return time.Duration(n) * time.Second }

func (p *pod) path() string {
	return "/api/v1/namespaces/" + p.Metadata.Namespace + "/pods/" + p.Metadata.Name
}

// run runs the pod until life ends with its deletion. Each pod has a new number, and so a new IP address.
func (p *pod) run(life context.Context, number int) {
	if len(p.Spec.InitContainers) > 0 { // a sidecar runs alone, and the test is its application
		p.Spec.Containers[0] = p.Spec.InitContainers[0]
	}
	netns := fmt.Sprint("pod", number)
	p.ip, p.dir = fmt.Sprint("10.244.1.", number), fmt.Sprintf("%s/pods/%s.%s.%03d", dir, p.Metadata.Namespace, p.Metadata.Name, number)
	must(shell(dir, fmt.Sprintf(`mkdir %s; ip netns add %s; ip link add %[2]s master pods up type veth peer eth0 netns %[2]s
		ip -n %[2]s link set lo up; ip -n %[2]s link set eth0 up; ip -n %[2]s addr add %s/16 dev eth0; ip -n %[2]s route add default via 10.244.0.1`,
		p.dir, netns, p.ip)))
	for life.Err() == nil {
		args, err := p.podmanArguments(netns)
		if err == nil {
			p.report("Running", false)
			err = p.runContainer(life, args)
			if p.Spec.RestartPolicy == "Never" {
				p.report(map[bool]string{true: "Succeeded", false: "Failed"}[err == nil], false)
				<-life.Done()
			}
		}
		if life.Err() == nil {
			p.complain(fmt.Errorf("the container doesn't run: %w", err))
			p.report("Running", false)
			<-time.After(time.Second) // the backoff
		}
	}
	must(shell(dir, "ip netns delete "+netns))
	if err := api("DELETE", p.path(), fmt.Sprintf(`{"gracePeriodSeconds": 0, "preconditions": {"uid": %q}}`, p.Metadata.UID), nil); !errors.Is(err, errNotFound) {
		p.complain(err)
	}
}

// complain records what a kubelet would report as a warning event.
func (p *pod) complain(err error) {
	if err != nil {
		fatal(os.WriteFile(p.dir+"/warning", []byte(err.Error()), 0o644))
	}
}

// runContainer returns when the container has exited, by itself or after the pod's deletion.
func (p *pod) runContainer(life context.Context, args []string) error {
	log := must(os.OpenFile(p.dir+"/log", os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644))
	cmd := exec.Command("podman", args...)
	cmd.Stdout, cmd.Stderr = log, log
	fatal(errors.Join(cmd.Start(), log.Close()))
	running, exited := context.WithCancelCause(context.Background())
	go func() { exited(cmd.Wait()) }()
	c := p.Spec.Containers[0]
	probing, stopProbes := context.WithCancel(life)
	defer stopProbes()
	go p.watch(probing, c.ReadinessProbe, func(ok bool) { p.report("Running", ok) })
	go p.watch(probing, c.LivenessProbe, func(ok bool) {
		if !ok {
			p.complain(errors.New("the liveness probe has failed"))
		}
	})
	go p.refreshSecrets(probing)
	select {
	case <-running.Done():
	case <-life.Done():
		kill := time.AfterFunc(seconds(p.Spec.TerminationGracePeriodSeconds), func() {
			p.complain(errors.Join(errors.New("the grace period has ended"), cmd.Process.Signal(syscall.SIGTERM))) // a second signal ends a node
		})
		defer kill.Stop()
		<-time.After(seconds(c.Lifecycle.PreStop.Sleep.Seconds))
		_ = cmd.Process.Signal(syscall.SIGTERM) // podman passes it on, unless the container has exited
		<-running.Done()
	}
	if err := context.Cause(running); !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}

// watch runs a probe, and reports each success, and each failure from its threshold on.
func (p *pod) watch(ctx context.Context, pr *probe, result func(ok bool)) {
	if pr == nil {
		return
	}
	var url string
	for _, port := range p.Spec.Containers[0].Ports {
		if port.Name == pr.HTTPGet.Port {
			url = fmt.Sprintf("%s://%s:%d%s", strings.ToLower(pr.HTTPGet.Scheme), p.ip, port.ContainerPort, pr.HTTPGet.Path)
		}
	}
	client := &http.Client{Transport: unverified, Timeout: seconds(pr.TimeoutSeconds)}
	for failures, tick := 0, time.Tick(seconds(pr.PeriodSeconds)); ctx.Err() == nil; <-tick {
		req := must(http.NewRequestWithContext(ctx, "GET", url, nil))
		req.Close = true
		res, err := client.Do(req)
		failures++
		if err == nil && res.Body.Close() == nil && res.StatusCode < 400 {
			failures = 0
		}
		if ctx.Err() == nil && (failures == 0 || failures >= pr.FailureThreshold) {
			result(failures == 0)
		}
	}
}

// report sets the pod's status. The UID keeps a late report from reaching a successor.
func (p *pod) report(phase string, ready bool) {
	_ = api("PATCH", p.path()+"/status", fmt.Sprintf(`{"metadata": {"uid": %q}, "status": {"phase": %q, "podIP": %q, "podIPs": [{"ip": %[3]q}],
		"conditions": [{"type": "Ready", "status": %q, "lastTransitionTime": "2000-01-01T00:00:00Z"}]}}`,
		p.Metadata.UID, phase, p.ip, map[bool]string{true: "True", false: "False"}[ready]), nil)
}
