// Package admission enforces maxclients and the users' connection quotas, and keeps room for operators.
//
// A connection is pending until it logs in. It is then admitted, and counts towards both limits. The node can't tell an operator from a
// client before the login, nor by the login if both are the default user. So it accepts connections beyond maxclients, and refuses each
// one when its user, its command or its silence shows that it is not an operator's. An operator's command moves a connection into a small
// reserve. Newer connections evict older ones from the pending list and from the reserve, so a connection leak can fill neither.
//
// A proxy's link that continues a connection may be served while it is pending: see Conn.Continues.
package admission
