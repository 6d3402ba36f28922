package acl

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strings"
)

// History has the digests of the ACL files and passwords that the cluster has seen, and of the passwords that users have lost, so
// that a stale setting can't bring one back. Entries of version 19 add the parts that users have lost. See package fsm.
type History struct {
	Dropped uint64   // how many older digests were dropped
	Digests []uint64 // the oldest first
}

// Digest returns the digest of a user's part, or of one of its passwords.
func Digest(name, rules string) uint64 {
	sum := sha256.Sum256([]byte(name + " " + rules))
	return binary.BigEndian.Uint64(sum[:])
}

// End returns the position of the next digest.
func (h History) End() uint64 { return h.Dropped + uint64(len(h.Digests)) }

// Parts returns the rules that set the three independent parts of a user: whether it is enabled, its passwords, and its permissions with
// its quotas. They are empty for a nil user.
func (u *User) Parts() [3]string {
	if u == nil {
		return [3]string{}
	}
	passwords := []string{"resetpass"}
	if u.NoPass {
		passwords[0] = "nopass"
	}
	for _, hash := range slices.Sorted(slices.Values(u.passwords)) {
		passwords = append(passwords, "#"+hash)
	}
	flags := u.Flags("")
	permissions := Fields(u.String())[len(flags)+len(u.passwords):]
	return [3]string{flags[0], strings.Join(passwords, " "), "resetkeys clearselectors maxmemory=0 maxclients=0 " + strings.Join(permissions, " ")}
}
