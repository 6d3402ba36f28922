package acl

import (
	"errors"
	"strconv"
	"strings"

	"github.com/redfence/redfence/internal/bytesize"
)

// The rules for quotas, each followed by "=" and its value. The value 0 removes the quota.
const (
	maxMemoryRule  = "maxmemory"
	maxClientsRule = "maxclients"
)

// maxMemoryMin is the smallest memory quota in bytes. A smaller number holds hardly a lock, and most likely lacks its unit.
const maxMemoryMin = 1 << 10

var (
	errMaxMemory  = errors.New("The memory quota must be a whole number of bytes with an optional unit, such as maxmemory=64mb: at least 1kb, or 0 for no quota")
	errMaxClients = errors.New("The connection quota must be a whole number, such as maxclients=100, or 0 for no quota")
	errQuotaPlace = errors.New("A quota applies to the whole user, and can't be part of a selector")
)

// WithQuotas returns commands whose rules may also set quotas.
func (c *Commands) WithQuotas() *Commands {
	wider := *c
	wider.quotas = true
	return &wider
}

// isQuota reports whether a rule is meant to set a quota, also if its value is missing or wrong.
func (c *Commands) isQuota(rule string) bool {
	name, _, _ := strings.Cut(strings.ToLower(rule), "=")
	return c.quotas && (name == maxMemoryRule || name == maxClientsRule)
}

// MaxMemory returns the user's memory quota in bytes, or 0 for none.
func (u *User) MaxMemory() int64 { return u.maxMemory }

// MaxClients returns how many connections the user may have on each node, or 0 for any number.
func (u *User) MaxClients() int { return u.maxClients }

// setQuota applies a rule in lower case for which isQuota is true.
func (u *User) setQuota(rule string) error {
	name, value, _ := strings.Cut(rule, "=")
	if name == maxClientsRule {
		n, err := strconv.ParseUint(value, 10, 31)
		if err != nil {
			return errMaxClients
		}
		u.maxClients = int(n)
		return nil
	}
	size, ok := bytesize.ParseRedis(value)
	if !ok || size > 0 && size < maxMemoryMin {
		return errMaxMemory
	}
	u.maxMemory = int64(size)
	return nil
}

// quotaRules returns the rules for the quotas that the user has.
func (u *User) quotaRules() (rules []string) {
	if u.maxMemory > 0 {
		rules = append(rules, maxMemoryRule+"="+bytesize.Size(u.maxMemory).String())
	}
	if u.maxClients > 0 {
		rules = append(rules, maxClientsRule+"="+strconv.Itoa(u.maxClients))
	}
	return rules
}
