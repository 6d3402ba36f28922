package acl

import (
	"maps"
	"slices"
)

// Settings is the cluster's record of the ACL files and passwords with which its nodes have started. See fsm/users_settings.go.
type Settings struct {
	// File and Password are the records of the two settings, which change independently.
	File, Password Source

	// Lines has, for each user of the applied file, the digests of its parts and of its passwords. The next file is compared with them.
	Lines map[string][]uint64

	// Upgraded lists the members whose settings are older than the record, until each has reported them.
	Upgraded []string
}

// Source is the record of one setting. It knows each value of the setting by a digest.
type Source struct {
	// Applied is the value that the cluster has last applied, or 0.
	Applied uint64

	// Nodes has the value with which each member has last started.
	Nodes map[string]uint64

	// Restored is true from a restore or a recovery until a node starts with the applied value, or with a new one.
	Restored bool
}

// Editable returns a copy of the users whose History and Settings may be changed. The elements of Settings.Lines stay shared.
func (us *Users) Editable() *Users {
	fresh := *us
	fresh.History.Digests = slices.Clip(us.History.Digests)
	fresh.Settings.File.Nodes = maps.Clone(us.Settings.File.Nodes)
	fresh.Settings.Password.Nodes = maps.Clone(us.Settings.Password.Nodes)
	fresh.Settings.Lines = maps.Clone(us.Settings.Lines)
	fresh.Settings.Upgraded = slices.Clone(us.Settings.Upgraded)
	return &fresh
}
