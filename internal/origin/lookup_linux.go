package origin

import (
	"bufio"
	"encoding/binary"
	"encoding/hex"
	"net"
	"net/netip"
	"os"
	"os/user"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// Lookup returns the process at the other end of each accepted connection, as far as this one may see it. Over TCP that is only the user,
// unless both have the same user and PID namespace. It reads /proc, since the packaged unit may not open a netlink socket, and takes the
// longer the more sockets and files the host has open.
func Lookup(conns []net.Conn) []Process {
	found, wanted := make([]Process, len(conns)), map[[2]netip.AddrPort]*Process{}
	for i, conn := range conns {
		if c, isUnix := conn.(*net.UnixConn); isUnix {
			found[i] = peerOf(c)
		} else {
			wanted[[...]netip.AddrPort{addrOf(conn.RemoteAddr()), addrOf(conn.LocalAddr())}] = &found[i]
		}
	}
	byLink := map[string]*Process{}
	findSockets("/proc/net/tcp", wanted, byLink)
	findSockets("/proc/net/tcp6", wanted, byLink)
	findOwners(byLink)
	names := map[string]string{"": ""}
	for i := range found {
		p := &found[i]
		if _, known := names[p.OSUser]; !known {
			names[p.OSUser] = userName(p.OSUser)
		}
		p.OSUser = names[p.OSUser]
	}
	return found
}

func addrOf(a net.Addr) netip.AddrPort {
	addr, _ := netip.ParseAddrPort(a.String()) // an invalid one matches no socket
	return addr
}

// peerOf returns the process that has connected to a Unix socket.
func peerOf(c *net.UnixConn) (p Process) {
	raw, err := c.SyscallConn()
	if err != nil {
		return p
	}
	_ = raw.Control(func(fd uintptr) { // it fails if the client has left
		peer, err := unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED)
		if err != nil {
			return
		}
		p.OSUser = strconv.FormatUint(uint64(peer.Uid), 10)
		if peer.Pid != 0 { // else it is in another PID namespace
			p.setPID(strconv.Itoa(int(peer.Pid)))
		}
	})
	return p
}

// findSockets looks for the wanted pairs of a local and a remote address in a table of sockets. It sets the user of each, and moves it to
// byLink, under the target of its links in /proc/PID/fd.
func findSockets(table string, wanted map[[2]netip.AddrPort]*Process, byLink map[string]*Process) {
	const local, remote, state, uid, inode, established = 1, 2, 3, 7, 9, "01"
	f, err := os.Open(table)
	if err != nil {
		return
	}
	defer f.Close()
	for lines := bufio.NewScanner(f); len(wanted) > 0 && lines.Scan(); {
		columns := strings.Fields(lines.Text())
		if len(columns) <= inode || columns[state] != established {
			continue
		}
		ends := [...]netip.AddrPort{parseSocket(columns[local]), parseSocket(columns[remote])}
		if p := wanted[ends]; p != nil {
			p.OSUser, byLink["socket:["+columns[inode]+"]"] = columns[uid], p
			delete(wanted, ends)
		}
	}
}

// parseSocket reads an address of /proc/net/tcp: 32-bit words in the host's byte order, and the port.
func parseSocket(s string) netip.AddrPort {
	ipText, portText, _ := strings.Cut(s, ":")
	words, _ := hex.DecodeString(ipText)
	for i := 0; i+4 <= len(words); i += 4 {
		binary.NativeEndian.PutUint32(words[i:], binary.BigEndian.Uint32(words[i:]))
	}
	ip, _ := netip.AddrFromSlice(words)
	port, _ := strconv.ParseUint(portText, 16, 16)
	return netip.AddrPortFrom(ip.Unmap(), uint16(port))
}

// findOwners sets the process of each socket. Of a parent and its forked children it takes the lowest id.
func findOwners(byLink map[string]*Process) {
	own := strconv.Itoa(os.Getpid())
	for _, pid := range entries("/proc") {
		if len(byLink) == 0 {
			return
		}
		if pid == own || pid[0] < '0' || pid[0] > '9' {
			continue
		}
		for _, fd := range entries("/proc/" + pid + "/fd") {
			link, _ := os.Readlink("/proc/" + pid + "/fd/" + fd)
			if p := byLink[link]; p != nil {
				p.setPID(pid)
				delete(byLink, link)
			}
		}
	}
}

// entries returns the names in a directory in the kernel's order, or none if this process may not read it.
func entries(dir string) []string {
	f, err := os.Open(dir)
	if err != nil {
		return nil
	}
	defer f.Close()
	names, _ := f.Readdirnames(0) // the process may exit meanwhile
	return names
}

// setPID sets the id, and the name that ps shows. It ends at a space: a title that the program sets may have secret arguments.
func (p *Process) setPID(pid string) {
	name, _ := os.ReadFile("/proc/" + pid + "/comm") // the process may have exited, or be hidden
	program, _, _ := strings.Cut(strings.TrimSpace(string(name)), " ")
	p.PID, p.Program = pid, Word(program)
}

func userName(uid string) string {
	if u, err := user.LookupId(uid); err == nil {
		return Word(u.Username)
	}
	return uid
}
