package migrate

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"

	"github.com/redfence/redfence/cmd/redfence/internal/operator"
	"github.com/redfence/redfence/fsm"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/internal/errtext"
)

// command is a name and its arguments, which are strings.
type command = []any

// server is one connection to the source or the target. It never reconnects, because a server that has restarted may have lost keys.
// It is not safe for concurrent use.
type server struct {
	endpoint
	ctx        context.Context // its end closes the connection
	conn       *redis.Conn
	info       map[string]string // INFO at the start
	fieldTTLs  bool              // the server has HPTTL
	noSizes    error             // why MEMORY USAGE is not sent any more
	failedOver bool              // see hasFailedOver
}

// connect waits until a server accepts commands, and checks that it is a whole master.
func connect(ctx context.Context, e endpoint) (*server, error) {
	s, err := logIn(ctx, e)
	for began := time.Now(); isStarting(err) && time.Since(began) < startWait && operator.Pause(ctx) == nil; {
		s, err = logIn(ctx, e)
	}
	switch {
	case err != nil:
		return nil, err
	case s.isRedfence():
		_, err = s.do("hello", "2", "setname", fsm.CopierName) // no ACL denies HELLO
	case s.info["cluster_enabled"] == "1":
		return nil, s.explain(errors.New("this is a node of a Redis Cluster, which has only a part of the keys: use the cut-over of docs/migrating.md"))
	case s.info["role"] != "master":
		return nil, s.explain(errors.New("this is a replica: use its master"))
	default:
		_, _ = s.do("client", "setname", fsm.CopierName) // optional
	}
	if err != nil {
		return nil, err
	}
	_, err = s.do("hpttl")
	s.fieldTTLs = !redis.HasErrorPrefix(err, "unknown command")
	return s, nil
}

func isStarting(err error) bool {
	var refusal redis.Error
	return errors.Is(err, syscall.ECONNREFUSED) || errors.As(err, &refusal) && operator.CantServe(refusal)
}

// isDenied reports whether a server has refused a command by its ACL, or lacks it. Managed services have their own texts for that.
func isDenied(err error) bool {
	var refusal redis.Error
	return errors.As(err, &refusal) && !operator.CantServe(refusal) && (redis.IsPermissionError(refusal) || strings.HasPrefix(refusal.Error(), "ERR"))
}

// logIn is dial with --user. Often only one of the two servers has that user.
func logIn(ctx context.Context, e endpoint) (*server, error) {
	named := e
	named.User = cmp.Or(e.User, e.commonUser)
	s, err := dial(ctx, named)
	if e.commonUser != "" && (redis.IsAuthError(err) || isDenied(err)) {
		if s, second := dial(ctx, e); !redis.IsAuthError(second) {
			return s, second
		}
	}
	return s, err
}

func dial(ctx context.Context, e endpoint) (*server, error) {
	operator.MuteRedis()
	network, addr := (&operator.Target{Addr: e.addr}).Endpoint()
	client := redis.NewClient(&redis.Options{
		Network: network, Addr: addr, Username: e.User, Password: e.Password, TLSConfig: e.tls,
		Protocol:   2, // keeps the order of a hash's fields
		MaxRetries: -1, DialerRetries: 1, DialTimeout: operator.Timeout, ReadTimeout: operator.Timeout, DisableIdentity: true,
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
	})
	s := &server{endpoint: e, ctx: ctx, conn: client.Conn()}
	context.AfterFunc(ctx, func() { _ = client.Close() })
	_, err := s.do("dbsize") // fails until the server has its data, and a quorum
	if err == nil {
		s.info, err = s.readInfo("default")
	}
	if err != nil {
		_ = client.Close()
		return nil, err
	}
	return s, nil
}

func (s *server) isRedfence() bool   { return s.info["redfence_version"] != "" }
func (s *server) isSharedPort() bool { return s.isRedfence() && s.seat() == 0 }

// seat returns the number of the seat, or 0 for any other server.
func (s *server) seat() (n int) {
	_, _ = fmt.Sscanf(s.info["port"], "seat %d", &n)
	return n
}

// id is the same for all addresses of a Redis process, or of a Redfence cluster.
func (s *server) id() string { return cmp.Or(s.info["cluster_id"], s.info["run_id"], s.addr) }

// String returns the address, and the kind of server.
func (s *server) String() string {
	switch {
	case !s.isRedfence():
		return s.addr + " (Redis)"
	case s.isSharedPort():
		return s.addr + " (shared port)"
	}
	return fmt.Sprintf("%s (seat %d)", s.addr, s.seat())
}

func (s *server) do(args ...any) (reply.Value, error) {
	replies, err := s.doAll([]command{args})
	if err != nil {
		return reply.Null, err
	}
	return replies[0], nil
}

// send sends a pipeline, and returns its commands with their results, and the first error.
func (s *server) send(commands []command) ([]redis.Cmder, error) {
	pipe := s.conn.Pipeline()
	for _, args := range commands {
		pipe.Do(s.ctx, args...)
	}
	return pipe.Exec(s.ctx)
}

// doAll sends a pipeline, and returns its replies or its first error, which may be one inside the reply of EXEC.
func (s *server) doAll(commands []command) ([]reply.Value, error) {
	sent, failed := s.send(commands)
	if failed != nil && failed != redis.Nil {
		return nil, s.explain(failed)
	}
	replies := make([]reply.Value, len(sent))
	for i, cmd := range sent {
		v, err := cmd.(*redis.Cmd).Result()
		if err != nil && err != redis.Nil {
			return nil, s.explain(err)
		}
		items, _ := v.([]any)
		for _, item := range items {
			if err, ok := item.(error); ok {
				return nil, s.explain(err)
			}
		}
		replies[i] = operator.Value(v)
	}
	return replies, nil
}

// explain adds the server and a remedy to an error. It passes to package operator only those whose remedy names no flag.
func (s *server) explain(err error) error {
	var mismatch x509.HostnameError
	switch {
	case s.ctx.Err() != nil:
		return context.Cause(s.ctx)
	case operator.IsLoginRefused(err) && s.passwordFlaw != nil:
		err = fmt.Errorf("%w Check %s", err, s.passwordFlaw.Error())
	case operator.IsLoginRefused(err):
		err = fmt.Errorf("%w Put the user and password into the URL of --%s, or use --%[2]s-password-file", err, s.flag)
	case errors.As(err, &mismatch):
		err = fmt.Errorf("%w. Its common name is %q. --%s-server-name sets the expected name", err, mismatch.Certificate.Subject.CommonName, s.flag)
	case s.commonUser != "" && s.User != "" && redis.IsPermissionError(err):
		err = fmt.Errorf("%w (user %q of --user or REDFENCE_USER)", err, s.User)
	case !errors.Is(err, syscall.ECONNREFUSED) && !strings.HasPrefix(err.Error(), errtext.NoPerm):
		return fmt.Errorf("%s %w", s.role, (&operator.Target{Addr: s.addr}).Explain(err))
	}
	return fmt.Errorf("%s %s: %w", s.role, s.addr, err)
}

func (s *server) readInfo(section string) (map[string]string, error) {
	v, err := s.do("info", section)
	return pairs(v.Str, "\r\n", ":"), err
}

// hasFailedOver reports whether Redfence has had an election since the start, during which leases pause.
func (s *server) hasFailedOver() bool {
	if !s.failedOver {
		info, err := s.readInfo("redfence")
		s.failedOver = err == nil && info["term"] != s.info["term"]
	}
	return s.failedOver
}

// pairs parses a list of names and values, such as the lines of INFO.
func pairs(text, separator, equals string) map[string]string {
	m := map[string]string{}
	for item := range strings.SplitSeq(text, separator) {
		name, value, _ := strings.Cut(item, equals)
		m[name] = value
	}
	return m
}

// databases returns the database of the URL, or else all that have keys.
func (s *server) databases() (dbs []int, err error) {
	if s.HasDB {
		return []int{s.DB}, nil
	}
	if s.isRedfence() { // INFO of a follower can be a second old
		var commands []command
		for db := range fsm.Databases {
			commands = append(commands, command{"select", strconv.Itoa(db)}, command{"dbsize"})
		}
		replies, err := s.doAll(commands)
		for db := range len(replies) / 2 {
			if replies[2*db+1].Int > 0 {
				dbs = append(dbs, db)
			}
		}
		return dbs, err
	}
	keyspace, err := s.readInfo("keyspace")
	for name := range keyspace {
		if db, err := strconv.Atoi(strings.TrimPrefix(name, "db")); err == nil {
			dbs = append(dbs, db)
		}
	}
	slices.Sort(dbs)
	return dbs, err
}

// use selects the database of the URL, or else db.
func (s *server) use(db int) error {
	if s.HasDB {
		db = s.DB
	}
	if _, err := s.do("select", strconv.Itoa(db)); err != nil {
		return fmt.Errorf("database %d: %w", db, err)
	}
	return nil
}
