package replica

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/redfence/redfence/server/replica/peers"
	"github.com/redfence/redfence/server/replica/storage"
)

// Recovered is the result of Recover.
type Recovered struct {
	Restored
	Node string
	Last time.Time // the leader's wall clock at the last entry
	Kept string    // directory with the former data, "" if nothing was changed
}

// Names in a directory that is recovered. The new data stays in peers.RecoveryDir until the former data is moved away.
const (
	formerData = "former"
	moving     = ".moving"
)

// Recover makes a surviving node's directory the data of a new cluster with this one member, after a majority was lost for
// good. Lost nodes that come back are refused with the reason. With dryRun, Recover writes nothing. No node starts while it
// replaces the data; if it is interrupted then, the next call goes on. It uses Dir, Wall, Log, SkipUnreadable and PlanWait of cfg;
// floor is the one of RestoreBackup.
//
// Recover checks the directory as a starting node does, and falls back from a corrupt snapshot to an older one and the log. It accepts
// a damaged stable.json or members.json, which a new cluster doesn't need.
func Recover(cfg Config, floor uint64, dryRun bool) (out Recovered, err error) {
	cfg.setDefaults()
	newData := filepath.Join(cfg.Dir, peers.RecoveryDir)
	_, err = os.Stat(newData)
	interrupted := err == nil
	d, err := openStopped(cfg.Dir, interrupted, dryRun)
	if err != nil {
		return out, err
	}
	defer d.Close()
	id, err := identityIn(d)
	if storage.IsNotExist(err) && interrupted {
		if dryRun {
			return out, fmt.Errorf("the recovery of %s was interrupted: run redfence recover again without --look", cfg.Dir)
		}
		id, err = readIdentity(newData)
		if err == nil { // only the move remains
			out.Node, out.Cluster, out.Former = id.Node, id.Cluster, id.ReplacedClusters[len(id.ReplacedClusters)-1]
			out.Kept, err = replaceData(&cfg, newData, out.Former)
		}
		return out, err
	}
	if err != nil {
		return out, err
	}
	if id.Phase == peers.PhaseRestored && id.Rival == nil && !dryRun {
		return out, fmt.Errorf("%s is the new cluster %s already, and has not run since: start the node", cfg.Dir, id.Cluster)
	}
	state, err := stateIn(d, &id, &cfg)
	if err != nil {
		return out, err
	}
	out.Node, out.Former, out.Last = id.Node, id.Cluster, time.UnixMicro(state.Wall())
	out.Restored = summary(state)
	if dryRun {
		return out, nil
	}
	// The data of an earlier call may be out of date: the node may have run since.
	if err := os.RemoveAll(newData); err != nil {
		return out, err
	}
	into := Config{
		NodeID: id.Node, Dir: newData, LogStore: id.LogStore, Wall: cfg.Wall, Log: cfg.Log,
		replaced: append(slices.Clone(id.ReplacedClusters), id.Cluster),
	}
	into.PlanWait = cfg.PlanWait
	out.Restored, err = restoreState(state, cfg.Dir, into, floor)
	if err != nil {
		return out, err
	}
	out.Kept, err = replaceData(&cfg, newData, out.Former)
	return out, err
}

// openStopped opens the data directory of a stopped node. It creates none.
func openStopped(dir string, interrupted, readOnly bool) (*storage.Directory, error) {
	switch _, err := os.Stat(filepath.Join(dir, peers.IdentityFile)); {
	case os.IsNotExist(err) && !interrupted:
		return nil, fmt.Errorf("%s is not a data directory: it has no %s", dir, peers.IdentityFile)
	case err != nil && !os.IsNotExist(err):
		return nil, err
	case readOnly:
		return storage.OpenDirectoryReadOnly(dir)
	}
	return storage.OpenDirectory(dir)
}

// readIdentity returns the identity of a stopped node.
func readIdentity(dir string) (id peers.Identity, err error) {
	d, err := openStopped(dir, false, true)
	if err != nil {
		return id, err
	}
	defer d.Close()
	return identityIn(d)
}

func identityIn(d *storage.Directory) (id peers.Identity, err error) {
	data, err := d.Read(peers.IdentityFile)
	if err == nil {
		err = json.Unmarshal(data, &id)
	}
	return id, err
}

// replaceData moves the former data into a directory of its own, which it returns, and the new data into its place. The
// identity is moved away first and put in place last, because no node starts without one. The caller has the directory open.
func replaceData(cfg *Config, newData, cluster string) (kept string, err error) {
	kept = filepath.Join(cfg.Dir, formerData+"-"+cluster)
	if _, err := os.Stat(kept); err != nil { // else the former data has been moved already
		if err := errors.Join(os.MkdirAll(kept+moving, 0o700), cfg.moveIdentity(cfg.Dir, kept+moving), cfg.moveStores(cfg.Dir, kept+moving)); err != nil {
			return "", err
		}
		if err := os.Rename(kept+moving, kept); err != nil {
			return "", err
		}
	}
	if err := cfg.moveStores(newData, cfg.Dir); err != nil {
		return "", err
	}
	if err := cfg.moveIdentity(newData, cfg.Dir); err != nil {
		return "", err
	}
	return kept, os.RemoveAll(newData)
}

func (c *Config) moveIdentity(from, to string) error { return c.move(peers.IdentityFile, from, to) }

// moveStores moves all data but the identity.
func (c *Config) moveStores(from, to string) error {
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if isStore(e.Name()) {
			if err := c.move(e.Name(), from, to); err != nil {
				return err
			}
		}
	}
	return nil
}

// isStore reports whether an entry of a data directory has a cluster's data, other than the identity.
func isStore(name string) bool {
	return storage.IsStore(name) || name == peers.File || name == usersFile || name == addressesFile
}

// IsDataDir reports whether dir has a node's data, or that of an interrupted recovery.
func IsDataDir(dir string) bool {
	return slices.ContainsFunc([]string{dir, filepath.Join(dir, peers.RecoveryDir)}, func(at string) bool {
		_, err := os.Stat(filepath.Join(at, peers.IdentityFile))
		return err == nil
	})
}

// IsDataFile reports whether a restore or a recovery can write the file or directory with this name into a data directory.
func IsDataFile(name string) bool {
	return isStore(name) || name == peers.IdentityFile || name == storage.LockFile || name == peers.RecoveryDir || strings.HasPrefix(name, formerData+"-")
}

// move moves a file or a directory, if it has not been moved before. The move is durable when it returns.
func (c *Config) move(name, from, to string) error {
	if c.testFault != nil {
		if err := c.testFault("move"); err != nil {
			return err
		}
	}
	if err := os.Rename(filepath.Join(from, name), filepath.Join(to, name)); err != nil && !os.IsNotExist(err) {
		return err
	}
	return errors.Join(storage.SyncDir(from), storage.SyncDir(to))
}
