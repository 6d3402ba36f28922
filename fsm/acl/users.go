package acl

import (
	"slices"
	"strings"
)

// Users has all users of a cluster, at least the default one. It never changes: With and Without make others.
type Users struct {
	byName []*User // sorted by name
	deflt  *User
	size   int // bytes of their descriptions and names

	History  History
	Settings Settings
}

// NewUsers returns the users of a cluster that nobody has defined any for: the default one, who may do everything.
func NewUsers(commands *Commands) *Users {
	return new(Users).With(newDefault(commands))
}

func (us *Users) find(name string) (int, bool) {
	return slices.BinarySearchFunc(us.byName, name, func(u *User, name string) int { return strings.Compare(u.Name, name) })
}

// Find returns a user, or nil.
func (us *Users) Find(name string) *User {
	if name == Default {
		return us.deflt
	}
	if i, found := us.find(name); found {
		return us.byName[i]
	}
	return nil
}

// All returns all users by name.
func (us *Users) All() []*User { return us.byName }

// Size returns how many bytes the descriptions of all users take.
func (us *Users) Size() int { return us.size }

// With returns the users with others, who replace those of the same name. Of two others with one name the last counts.
func (us *Users) With(others ...*User) *Users {
	all := make(map[string]*User, len(us.byName)+len(others))
	for _, u := range slices.Concat(us.byName, others) {
		all[u.Name] = u
	}
	fresh := &Users{deflt: all[Default], byName: make([]*User, 0, len(all)), History: us.History, Settings: us.Settings}
	for _, u := range all {
		fresh.byName = append(fresh.byName, u)
		fresh.size += len(u.Name) + len(u.rules)
	}
	slices.SortFunc(fresh.byName, func(a, b *User) int { return strings.Compare(a.Name, b.Name) })
	return fresh
}

// Without returns the users without those of some names. The default user stays.
func (us *Users) Without(names []string) *Users {
	gone := map[string]bool{}
	for _, name := range names {
		gone[name] = name != Default
	}
	fresh := &Users{deflt: us.deflt, History: us.History, Settings: us.Settings}
	for _, u := range us.byName {
		if !gone[u.Name] {
			fresh.byName = append(fresh.byName, u)
			fresh.size += len(u.Name) + len(u.rules)
		}
	}
	return fresh
}

// Initial reports whether the users are those of a cluster in which nobody has changed any.
func (us *Users) Initial() bool {
	u := us.deflt
	return len(us.byName) == 1 && u.Enabled && u.NoPass && u.NodePassword && u.unrestricted && len(u.selectors) == 1 &&
		u.maxMemory == 0 && u.maxClients == 0
}
