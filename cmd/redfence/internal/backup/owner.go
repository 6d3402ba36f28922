package backup

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"syscall"

	"github.com/redfence/redfence/cmd/redfence/internal/terminal"
	"github.com/redfence/redfence/server/replica"
)

// giveToOwner gives the data that root has written to the owner of its directory, so that a node of that user can start. It prints the
// chown command if that fails, or if root owns the directory and written is set. It does nothing for any other user.
func giveToOwner(dir string, written bool, stderr io.Writer) {
	info, err := os.Stat(dir)
	if os.Geteuid() != 0 || err != nil {
		return
	}
	if uid, gid := ownerOf(info); uid == 0 && written {
		fmt.Fprintf(stderr, "redfence: the data belongs to root. If the node runs as another user, such as redfence with the systemd unit, run:\n  %s\n",
			terminal.ShellLine([]string{"chown", "-R", "redfence:", dir}))
	} else if uid != 0 {
		if err := chownData(dir, uid, gid); err != nil {
			fmt.Fprintf(stderr, "redfence: warning: failed to give the data to the directory's owner: %v. Before you start the node, run:\n  %s\n",
				err, terminal.ShellLine([]string{"chown", "-R", fmt.Sprintf("%d:%d", uid, gid), dir}))
		}
	}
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
