package process_test

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/redfence/redfence/internal/testenv/resptest"
	"github.com/redfence/redfence/tests/internal/process"
)

// credential is what a client shows.
type credential struct {
	name           string
	user, password string // "" for no login
	certificate    string // name of its files; "" for one that names no user, and for none where none is needed
	is             string // the user that it proves, "" for none
}

// visitor is a client at an entrance. Its methods return what the node has answered.
type visitor interface {
	// diagnose logs in if it has not yet, and asks how the node is.
	diagnose() string
	// read asks for the data, and write tries to break the lock "door" or to write a key.
	read() string
	write() string
	close()
}

// portVisit is one connection to a port for clients, which lasts through the states of the node unless that sends it away.
type portVisit struct {
	credential
	dial     func() (net.Conn, error)
	conn     net.Conn
	replies  *bufio.Reader
	loggedIn bool
	noLeader bool // the last reply was CLUSTERDOWN, after which the node may close the connection
}

func (v *portVisit) diagnose() string { return v.do("REDFENCE STATUS") }
func (v *portVisit) read() string     { return v.do("MGET door gate") + v.do("ACL WHOAMI") }
func (v *portVisit) write() string    { return v.do("SET written:" + v.is + " 1 PX 3600000") }

func (v *portVisit) close() {
	if v.conn != nil {
		v.conn.Close()
	}
}

func (v *portVisit) do(command string) string {
	if v.password != "" && !v.loggedIn {
		if said := v.send("AUTH " + v.user + " " + v.password); said != "+OK" {
			return said
		}
		v.loggedIn = true
	}
	return v.send(command)
}

func (v *portVisit) send(command string) string {
	// It connects as soon as the port is open.
	for limit := time.Now().Add(process.Wait); v.conn == nil; {
		conn, err := v.dial()
		if err == nil {
			v.conn, v.replies = conn, bufio.NewReader(conn)
		} else if time.Now().After(limit) {
			return err.Error()
		}
	}
	_ = v.conn.SetDeadline(time.Now().Add(process.Wait))
	_, err := io.WriteString(v.conn, command+"\r\n")
	if err == nil {
		_, err = v.replies.Peek(1)
	}
	if err != nil {
		if v.noLeader {
			v.conn.Close()
			v.conn, v.loggedIn, v.noLeader = nil, false, false
		}
		return err.Error()
	}
	r, err := resptest.Read(v.replies)
	if err != nil {
		return r.Raw + err.Error()
	}
	said := replyText(r)
	v.noLeader = strings.HasPrefix(said, "-CLUSTERDOWN")
	return said
}

// replyText returns the text in a reply of RESP2.
func replyText(r resptest.Reply) (text string) {
	switch {
	case r.Kind == '$' && r.Raw != "$-1\r\n":
		return r.Text
	case r.Kind == '*':
		for _, elem := range r.Elems {
			text += replyText(elem) + " "
		}
		return text
	}
	return strings.TrimSpace(r.Raw)
}

// consoleVisit is a browser.
type consoleVisit struct {
	credential
	url    string
	client *http.Client
	token  string // of the lock "door"
}

func newConsoleVisit(cr credential, addr string, config *tls.Config, token string) *consoleVisit {
	return &consoleVisit{cr, "https://" + addr, &http.Client{Transport: &http.Transport{TLSClientConfig: config}, Timeout: process.Wait}, token}
}

func (v *consoleVisit) diagnose() string { return v.request(http.MethodGet, "/cluster", "") }
func (v *consoleVisit) close()           { v.client.CloseIdleConnections() }

func (v *consoleVisit) read() string {
	return v.request(http.MethodGet, "/?db=0&lock=door", "")
}

func (v *consoleVisit) write() string {
	if v.is != "" {
		return v.request(http.MethodPost, "/?db=0&lock=door&do=ask", url.Values{"tokens": {v.token}}.Encode())
	}
	return v.request(http.MethodPost, "/?db=0&lock=door&do=break", url.Values{"tokens": {v.token}}.Encode())
}

func (v *consoleVisit) request(method, path, form string) string {
	for limit := time.Now().Add(process.Wait); ; {
		req, err := http.NewRequest(method, v.url+path, strings.NewReader(form))
		if err != nil {
			return err.Error()
		}
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		if v.password != "" {
			req.SetBasicAuth(v.user, v.password)
		}
		resp, err := v.client.Do(req)
		if op := (*net.OpError)(nil); errors.As(err, &op) && op.Op == "dial" && time.Now().Before(limit) {
			continue
		}
		if err != nil {
			return err.Error()
		}
		page, _ := io.ReadAll(resp.Body) // what is missing fails the test
		resp.Body.Close()
		if resp.StatusCode != http.StatusServiceUnavailable || !strings.Contains(string(page), "too many pages") {
			return fmt.Sprintf("HTTP %d %s", resp.StatusCode, page)
		}
	}
}
