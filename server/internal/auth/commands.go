package auth

import (
	"crypto/rand"
	"encoding/hex"
	"strconv"
	"strings"

	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/errs"
)

// genpassMax is the most bits of ACL GENPASS, as in Redis.
const genpassMax = 4096

// Users executes ACL USERS.
func (a *Authenticator) Users(all *acl.Users, _ []string) reply.Value {
	names := make([]string, len(all.All()))
	for i, u := range all.All() {
		names[i] = u.Name
	}
	return reply.Strings(names)
}

// List executes ACL LIST.
func (a *Authenticator) List(all *acl.Users, _ []string) reply.Value {
	lines := make([]string, len(all.All()))
	for i, u := range all.All() {
		lines[i] = "user " + u.Name + " " + u.Describe(a.cfg.Password)
	}
	return reply.Strings(lines)
}

// GetUser executes ACL GETUSER.
func (a *Authenticator) GetUser(all *acl.Users, args []string) reply.Value {
	u := all.Find(args[2])
	if u == nil {
		return reply.Null
	}
	var flags []reply.Value
	for _, flag := range u.Flags(a.cfg.Password) {
		flags = append(flags, reply.String(flag))
	}
	var selectors []reply.Value
	for _, s := range u.Selectors() {
		selectors = append(selectors, reply.Pairs(
			reply.String("commands"), reply.String(s.Commands), reply.String("keys"), reply.String(s.Keys), reply.String("channels"), reply.String(s.Channels),
		))
	}
	out := reply.Pairs(reply.String("flags"), reply.SetOf(flags...), reply.String("passwords"), reply.Strings(u.Passwords(a.cfg.Password)))
	out.Elems = append(append(out.Elems, selectors[0].Elems...), reply.String("selectors"), reply.List(selectors[1:]...))
	// The reply for a user without quotas is that of Redis. Quotas are strings, as some drivers decode every value as one.
	if n := u.MaxMemory(); n > 0 {
		out.Elems = append(out.Elems, reply.String("maxmemory"), reply.String(strconv.FormatInt(n, 10)))
	}
	if n := u.MaxClients(); n > 0 {
		out.Elems = append(out.Elems, reply.String("maxclients"), reply.String(strconv.Itoa(n)))
	}
	return out
}

// GenPass executes ACL GENPASS.
func GenPass(args []string) reply.Value {
	bits := int64(256)
	if len(args) > 3 {
		return errs.Subcommand(args)
	}
	if len(args) == 3 {
		n, ok := fsm.ParseInt(args[2])
		if !ok {
			return errs.NotInteger
		}
		bits = n
		if bits < 1 || bits > genpassMax {
			return reply.Err("ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096")
		}
	}
	digits := int(bits+3) / 4
	random := make([]byte, (digits+1)/2)
	rand.Read(random) // never fails
	return reply.String(hex.EncodeToString(random)[:digits])
}

// DryRun executes ACL DRYRUN. A refusal is a string and not an error, as in Redis.
func (*Authenticator) DryRun(all *acl.Users, args []string) reply.Value {
	u := all.Find(args[2])
	if u == nil {
		return errs.Line("User '" + errs.Shown(args[2]) + "' not found")
	}
	spec, refusal := fsm.Resolve(args[3:])
	if spec == nil {
		if strings.HasPrefix(refusal.Str, "ERR wrong number of arguments") {
			return refusal
		}
		return errs.Line("Command '" + errs.Shown(args[3]) + "' not found")
	}
	reason, object := spec.Permits(u, args[3:])
	object, _, _ = strings.Cut(object, "\x00") // as C prints it
	switch reason {
	case acl.DeniedCommand:
		return reply.String("This user has no permissions to run the '" + spec.Name + "' command")
	case acl.DeniedKey:
		return reply.String("This user has no permissions to access the '" + object + "' key")
	case acl.DeniedChannel:
		return reply.String("This user has no permissions to access the '" + object + "' channel")
	}
	return reply.OK
}
