package backup

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/server/replica"
)

// asOwner calls write, which writes to the data directory dir. As root, it then gives the data to the directory's owner, so that a node
// of that user can start. It prints the chown command if that fails, or if root owns the directory.
func asOwner(dir string, stderr io.Writer, write func() error) error {
	top := outermostNew(dir)
	failure := write()
	info, err := os.Stat(dir)
	// A failed command may have left files too. But if dir is no data directory, its files are somebody else's.
	if os.Geteuid() != 0 || err != nil || !replica.IsDataDir(dir) {
		return failure
	}
	if uid, gid := ownerOf(info); uid == 0 && failure == nil {
		fmt.Fprintf(stderr, "redfence: the data belongs to root. If the node runs as another user, such as redfence with the systemd unit, run:\n  %s\n",
			chownCommand("redfence:", top))
	} else if uid != 0 {
		if err := chownData(dir, uid, gid); err != nil {
			fmt.Fprintf(stderr, "redfence: warning: failed to give the data to the directory's owner: %v. Before you start the node, run:\n  %s\n",
				err, chownCommand(fmt.Sprintf("%d:%d", uid, gid), top))
		}
	}
	return failure
}

// outermostNew returns the outermost parent of dir that doesn't exist yet, or else dir.
func outermostNew(dir string) string {
	parent := filepath.Dir(filepath.Clean(dir))
	if _, err := os.Lstat(parent); os.IsNotExist(err) && parent != dir {
		return outermostNew(parent)
	}
	return dir
}

// chownCommand returns the command that gives dir to owner. It has the real path, since chown -R doesn't follow a link.
func chownCommand(owner, dir string) string {
	if target, err := filepath.EvalSymlinks(dir); err == nil {
		dir = target
	}
	if path, err := filepath.Abs(dir); err == nil {
		dir = path
	}
	return terminal.ShellLine([]string{"chown", "-R", owner, dir})
}

func ownerOf(info fs.FileInfo) (uid, gid int) {
	stat := info.Sys().(*syscall.Stat_t)
	return int(stat.Uid), int(stat.Gid)
}

// chownData changes the owner of root's data files in dir. Another user can write there, so it follows no link out of dir.
func chownData(dir string, uid, gid int) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }() // it holds no data
	return fs.WalkDir(root.FS(), ".", func(path string, e fs.DirEntry, err error) error {
		if err != nil || path == "." {
			return err
		}
		if top, _, _ := strings.Cut(path, "/"); !replica.IsDataFile(top) {
			if e.IsDir() {
				return fs.SkipDir
			}
			return nil
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		if owner, _ := ownerOf(info); owner != 0 {
			return nil
		}
		return root.Lchown(path, uid, gid)
	})
}
