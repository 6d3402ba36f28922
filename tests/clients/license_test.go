package clients_test

import (
	"os"
	"os/exec"
	"testing"

	"github.com/redfence/redfence/internal/testenv"
	"github.com/redfence/redfence/tests/internal/drivers"
)

func TestPackagesContainTheLicense(t *testing.T) {
	env := append(os.Environ(), "python="+drivers.Python(t), "dist="+drivers.Path(t, "dist"), "jars="+drivers.Path(t, "jars"),
		"root="+testenv.Root(t))
	for name, c := range map[string]struct{ unpack, license string }{
		"wheel": {`"$python" -m zipfile -e "$dist"/*.whl .`, "*.dist-info/licenses/LICENSE"},
		"sdist": {`(out=$PWD; cd "$root/client/python"; "$python" -m hatchling build -t sdist -d "$out"); tar -xzf *.tar.gz`, "*/LICENSE"},
		"npm":   {`tar -xzf "$dist"/*.tgz`, "package/LICENSE"},
		"jar":   {`"$python" -m zipfile -e "$jars"/redfence-*[0-9].jar .`, "META-INF/LICENSE"},
	} {
		cmd := exec.Command("sh", "-ec", c.unpack+`; cmp "$root/LICENSE" `+c.license)
		cmd.Dir, cmd.Env = t.TempDir(), env
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}
