package differential

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"github.com/redfence/redfence/internal/testenv/resptest"
)

type answer = resptest.Reply

// conn is a connection to a server of either kind.
type conn struct {
	c     net.Conn
	r     *bufio.Reader
	mover *mover // nil unless a proxy is to move between the commands of a pipeline
}

func dial(network, addr string) (*conn, error) {
	c, err := net.DialTimeout(network, addr, 5*time.Second)
	if err != nil {
		return nil, err
	}
	return &conn{c: c, r: bufio.NewReaderSize(c, 1<<16)}, nil
}

// replyMax is how long a reply may take.
const replyMax = 20 * time.Second

// send sends commands at once.
func (c *conn) send(commands ...[]string) error {
	var b bytes.Buffer
	for _, args := range commands {
		b.WriteString(resptest.Command(args...))
	}
	c.c.SetDeadline(time.Now().Add(replyMax))
	_, err := c.c.Write(b.Bytes())
	return err
}

// pipeline sends commands, at once unless there is a mover, and reads one answer for each.
func (c *conn) pipeline(commands [][]string) ([]answer, error) {
	if c.mover != nil {
		return c.mover.pipeline(commands)
	}
	if err := c.send(commands...); err != nil {
		return nil, err
	}
	answers := make([]answer, len(commands))
	for i := range answers {
		a, err := resptest.Read(c.r)
		if err != nil {
			return nil, fmt.Errorf("reply %d, to %q: %w", i, commands[i], err)
		}
		answers[i] = a
	}
	return answers, nil
}

// clear ends a MULTI and removes all keys.
func (c *conn) clear(t *testing.T) {
	t.Helper()
	if _, err := c.pipeline([][]string{{"reset"}, {"flushall"}}); err != nil {
		t.Fatal(err)
	}
}

// until reads answers up to the one that stop says is the last, or to the end
// of the connection.
func (c *conn) until(stop func(answer) bool) ([]answer, error) {
	var answers []answer
	for {
		a, err := resptest.Read(c.r)
		if err == io.EOF {
			return answers, nil
		}
		if err != nil {
			return answers, err
		}
		answers = append(answers, a)
		if stop(a) {
			return answers, nil
		}
	}
}
