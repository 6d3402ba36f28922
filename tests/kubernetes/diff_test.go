//go:build linux

package kubernetes_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"

	"go.yaml.in/yaml/v3"
)

// storedAsRendered requires that the API server accepts the chart's objects, and would store them without a diff for tools like Argo CD.
func (u *user) storedAsRendered(flags string) {
	u.Helper()
	rendered := yaml.NewDecoder(strings.NewReader(u.sh("helm template redfence deploy/helm -n $NS " + flags + " | tee rendered.yaml")))
	var stored struct{ Items []map[string]any }
	u.check(yaml.Unmarshal([]byte(u.sh("kubectl apply --server-side --dry-run=server --validate=strict --show-managed-fields -o yaml -f rendered.yaml")), &stored))
	if len(stored.Items) == 0 {
		u.Fatal("no objects")
	}
	for _, object := range stored.Items {
		var want any
		u.check(rendered.Decode(&want))
		manager := field(object["metadata"], "managedFields").([]any)[0]
		u.compare(fmt.Sprint(object["kind"]), want, object, field(manager, "fieldsV1"))
	}
}

// compare reports the rendered fields that are stored differently. The server may add defaults, but not inside a leaf of the managed
// fields: an apply replaces such a list or map as a whole.
func (u *user) compare(path string, rendered, stored, managed any) {
	children, _ := managed.(map[string]any)
	fields, isMap := rendered.(map[string]any)
	items, isList := rendered.([]any)
	storedItems, _ := stored.([]any)
	switch {
	case isMap && len(children) > 0:
		for name, value := range fields {
			u.compare(path+"."+name, value, field(stored, name), children["f:"+name])
		}
	case isList && len(children) > 0 && len(items) == len(storedItems):
		for i, item := range storedItems {
			u.compare(fmt.Sprint(path, ".", i), items[i], item, managedItem(children, item))
		}
	case !reflect.DeepEqual(rendered, stored):
		u.Errorf("%s is rendered as %s, and stored as %s", path, must(json.Marshal(rendered)), must(json.Marshal(stored)))
	}
}

// managedItem returns the managed fields of a list's item, which have a key such as k:{"name":"data"}.
func managedItem(list map[string]any, item any) any {
	for text, managed := range list {
		var key map[string]any
		matches := yaml.Unmarshal([]byte(strings.TrimPrefix(text, "k:")), &key) == nil
		for name, value := range key {
			matches = matches && field(item, name) == value
		}
		if matches {
			return managed
		}
	}
	return nil
}

func field(object any, name string) any {
	fields, _ := object.(map[string]any)
	return fields[name]
}
