package relay

// Filter selects the packets that the kernel drops on their way to a socket. The zero value drops none.
type Filter struct {
	Percent uint32 // of all packets, chosen at random by the kernel
	Above   uint32 // bytes: every longer packet; 0 for no limit
}

// DropAll drops every packet.
var DropAll = Filter{Percent: 100}
