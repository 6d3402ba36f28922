//go:build linux

package kubernetes_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"time"
)

type variable struct {
	Name, Value string
	ValueFrom   struct {
		FieldRef     struct{ FieldPath string }
		SecretKeyRef struct{ Name, Key string }
	}
}

type volume struct {
	Name                  string
	PersistentVolumeClaim struct{ ClaimName string }
	Secret                struct {
		SecretName  string
		DefaultMode os.FileMode
		Items       []struct{ Key, Path string }
	}
}

// podmanArguments prepares the pod's volumes, and returns the command that runs its container.
func (p *pod) podmanArguments(netns string) ([]string, error) {
	c, user := p.Spec.Containers[0], p.Spec.SecurityContext
	args := strings.Fields(fmt.Sprintf(`run --rm --pull never --name %s.%s --network ns:/run/netns/%s --no-hosts --dns none --no-healthcheck
		--http-proxy=false --image-volume ignore --user %d:%d --group-add %d --cap-drop all --security-opt no-new-privileges
		--read-only=%t --read-only-tmpfs=false`,
		p.Metadata.Namespace, p.Metadata.Name, netns, user.RunAsUser, user.RunAsGroup, user.FSGroup, c.SecurityContext.ReadOnlyRootFilesystem))
	args = append(args, "-v", dir+"/hosts."+p.Metadata.Namespace+":/etc/hosts:ro")
	if limit := c.Resources.Limits.Memory; limit != "" {
		args = append(args, "--memory", strings.TrimSuffix(limit, "i"))
	}
	env, err := p.environment()
	for name, value := range env {
		args = append(args, "-e", name+"="+value)
	}
	sources := map[string]string{}
	for _, v := range p.Spec.Volumes {
		var failed error
		sources[v.Name], failed = p.mount(v)
		err = errors.Join(err, failed)
	}
	for _, m := range c.VolumeMounts {
		args = append(args, "-v", sources[m.Name]+":"+m.MountPath+map[bool]string{true: ":ro"}[m.ReadOnly])
	}
	return append(append(args, c.Image), c.Args...), err
}

var reference = regexp.MustCompile(`\$\$|\$\(\w+\)`)

func (p *pod) environment() (env map[string]string, err error) {
	env = map[string]string{}
	for _, v := range p.Spec.Containers[0].Env {
		switch from := v.ValueFrom; {
		case from.SecretKeyRef.Name != "":
			env[v.Name], err = p.secret(from.SecretKeyRef.Name, from.SecretKeyRef.Key)
			if err != nil {
				return nil, err
			}
		case from.FieldRef.FieldPath != "":
			env[v.Name] = map[string]string{"metadata.name": p.Metadata.Name, "metadata.namespace": p.Metadata.Namespace}[from.FieldRef.FieldPath]
		default:
			env[v.Name] = reference.ReplaceAllStringFunc(v.Value, func(ref string) string {
				if value, earlier := env[strings.Trim(ref, "$()")]; earlier {
					return value
				}
				return strings.Replace(ref, "$$", "$", 1)
			})
		}
	}
	return env, nil
}

func (p *pod) secret(name, key string) (string, error) {
	var s struct{ Data map[string][]byte }
	if err := api("GET", "/api/v1/namespaces/"+p.Metadata.Namespace+"/secrets/"+name, "", &s); err != nil || s.Data[key] == nil {
		return "", errors.Join(err, fmt.Errorf("no key %s in the Secret %s", key, name))
	}
	return string(s.Data[key]), nil
}

// mount returns the directory of a volume, with the permissions that fsGroup gives it.
func (p *pod) mount(v volume) (string, error) {
	if v.Secret.SecretName != "" {
		return p.dir + "/" + v.Name, p.writeSecret(v)
	}
	var claim struct{ Metadata metadata }
	if err := api("GET", "/api/v1/namespaces/"+p.Metadata.Namespace+"/persistentvolumeclaims/"+v.PersistentVolumeClaim.ClaimName, "", &claim); err != nil {
		return "", err
	}
	path := dir + "/volumes/" + claim.Metadata.UID
	_, err := shell(path, fmt.Sprintf("chgrp -R %d . && chmod -R ug+rwX . && find . -type d -exec chmod g+s {} +", p.Spec.SecurityContext.FSGroup))
	return path, err
}

// writeSecret writes the files of a Secret as a kubelet does: links through ..data, which it replaces atomically.
func (p *pod) writeSecret(v volume) error {
	root, version := p.dir+"/"+v.Name+"/", fmt.Sprint("..", time.Now().UnixNano())
	files, changed := map[string]string{}, false
	for _, item := range v.Secret.Items {
		text, err := p.secret(v.Secret.SecretName, item.Key)
		if err != nil {
			return err
		}
		old, _ := os.ReadFile(root + item.Path)
		files[item.Path], changed = text, changed || string(old) != text
	}
	if !changed {
		return nil
	}
	err := os.MkdirAll(root+version, 0o755)
	for name, text := range files {
		file := root + version + "/" + name
		err = errors.Join(err, os.WriteFile(file, []byte(text), v.Secret.DefaultMode), os.Chown(file, 0, p.Spec.SecurityContext.FSGroup))
		if failed := os.Symlink("..data/"+name, root+name); !errors.Is(failed, os.ErrExist) {
			err = errors.Join(err, failed)
		}
	}
	return errors.Join(err, os.Symlink(version, root+"..new"), os.Rename(root+"..new", root+"..data"))
}

func (p *pod) refreshSecrets(ctx context.Context) {
	for tick := time.Tick(time.Second); ctx.Err() == nil; <-tick {
		for _, v := range p.Spec.Volumes {
			if v.Secret.SecretName != "" {
				p.complain(p.writeSecret(v))
			}
		}
	}
}
