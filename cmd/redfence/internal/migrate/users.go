package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/redfence/redfence/fsm/reply"
)

const defaultUser = "default"

// account is what a server tells of a user's login.
type account struct {
	enabled, noPassword bool
	rules               reply.Value // of ACL GETUSER, unless that is denied
}

// checkUsers refuses a target at which the source's clients could not log in.
func (m *migration) checkUsers() error {
	clients, err := m.clientsOfAllNodes(m.from)
	if err != nil && !isDenied(err) { // checkSourceClients has warned of that
		return err
	}
	seen := map[string]bool{}
	for _, c := range clients {
		if !seen[c.user()] && c["cmd"] != "NULL" { // a TCP health check sends no command
			seen[c.user()] = true
			if err := m.warnIfDenied(fmt.Sprintf("the passwords of user %q", c.user()), m.checkUser(c)); err != nil {
				return err
			}
		}
	}
	if m.report.ProblemCount == 0 {
		return nil
	}
	return errors.New("the target would refuse the source's clients:" + m.report.problemLines() +
		"\nGive both servers the same users and passwords, or pass --allow-user for users that won't log in to the target")
}

// checkUser adds the user of a connection to the report if the target would refuse it.
func (m *migration) checkUser(c connection) error {
	target, err := m.to.account(c.user())
	if err != nil {
		return err
	}
	source, err := m.from.account(c.user())
	if err == nil && !source.enabled { // such as the default user of a connection that never logs in
		return nil
	}
	subject := fmt.Sprintf("user %q, connected from %s", c.user(), c["addr"])
	switch why := target.refuses(source); {
	case why == "" && c.user() == defaultUser && target.noPassword && !source.noPassword:
		m.warn(subject + ": the target has no password, and refuses the AUTH of some drivers")
	case why == "" && target.mayPermitLess(source):
		m.warn(subject + ": it has other permissions on the target")
	case why == "":
	case c.user() == cmp.Or(m.from.User, defaultUser) && !source.noPassword: // the operator's other tools may use the command's login
		m.warn(subject + ": " + why)
	default:
		m.report.addProblem(subject, why)
	}
	return err
}

// refuses returns why a login that the source accepts would fail, or "".
func (a account) refuses(source account) string {
	hashes, used := field(a.rules, "passwords"), texts(field(source.rules, "passwords"))
	switch {
	case !a.enabled:
		return "the target lacks this user, or has disabled it"
	case a.noPassword:
	case source.noPassword:
		return "it has no password, and the target needs one"
	case !hashes.IsNull() && len(used) > 0 && !slices.ContainsFunc(texts(hashes), func(h string) bool { return slices.Contains(used, h) }):
		return "it has another password on the target, or none"
	}
	return ""
}

// mayPermitLess reports whether the user has no command, or other key patterns than on the source.
func (a account) mayPermitLess(source account) bool {
	keys := field(a.rules, "keys").Str
	return hasNoCommand(a.rules) || keys != "~*" && len(a.rules.Elems) > 0 && keys != field(source.rules, "keys").Str
}

func (s *server) account(user string) (account, error) {
	rules, err := s.do("acl", "getuser", user)
	if isDenied(err) && user == defaultUser {
		return s.probeDefaultUser()
	}
	flags := texts(field(rules, "flags"))
	return account{slices.Contains(flags, "on"), slices.Contains(flags, "nopass"), rules}, err
}

// probeDefaultUser connects without a password, for a server that doesn't show its users.
func (s *server) probeDefaultUser() (account, error) {
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	e := s.endpoint
	e.User, e.Password = "", ""
	_, err := dial(ctx, e)
	if err != nil && !errors.As(err, new(redis.Error)) {
		return account{}, err
	}
	return account{enabled: true, noPassword: !redis.IsAuthError(err)}, nil
}

func texts(list reply.Value) (items []string) {
	for _, v := range list.Elems {
		items = append(items, v.Str)
	}
	return items
}
