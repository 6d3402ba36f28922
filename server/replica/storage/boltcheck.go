package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"os"
)

// boltChecker walks the pages of a bolt file. They have no checksums, so it verifies that each page is the one that its parent
// names, stays within its bounds, and has one parent. The entries have checksums of their own.
type boltChecker struct {
	file      *os.File
	pageSize  uint64
	pageCount uint64 // from the newest meta page
	seen      map[uint64]bool
}

// Layout of bolt's pages. Numbers are little-endian.
const (
	boltMagic           = 0xED0CDAED
	boltMetaBytes       = 64
	boltPageHeaderBytes = 16
	boltElementBytes    = 16
	boltBranch          = 1
	boltLeaf            = 2
	boltBucketFlag      = 1
	boltDepthMax        = 32
)

var errBoltPageDamaged = errors.New("a page is damaged")

// checkBolt returns an error if a bolt file has damage over which bolt would panic.
func checkBolt(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	c := &boltChecker{file: f, seen: map[uint64]bool{}}
	root, err := c.readMeta()
	if err != nil {
		return err
	}
	if c.pageCount > uint64(info.Size())/c.pageSize {
		return fmt.Errorf("it is truncated: %d bytes, expected at least %d pages of %d bytes", info.Size(), c.pageCount, c.pageSize)
	}
	return c.checkPage(root, nil, nil, 0)
}

// readMeta reads the newer one of the whole meta pages and returns the root page. The other meta page may be older, or torn by a
// crash.
func (c *boltChecker) readMeta() (root uint64, err error) {
	newest, found := uint64(0), false
	for _, at := range []int64{0, int64(os.Getpagesize())} {
		var page [boltPageHeaderBytes + boltMetaBytes]byte
		if _, err := c.file.ReadAt(page[:], at); err != nil && !errors.Is(err, io.EOF) {
			return 0, err
		}
		b := page[boltPageHeaderBytes:]
		sum := fnv.New64a()
		sum.Write(b[:56])
		txid := binary.LittleEndian.Uint64(b[48:])
		if binary.LittleEndian.Uint32(b) != boltMagic || sum.Sum64() != binary.LittleEndian.Uint64(b[56:]) || found && txid < newest {
			continue
		}
		newest, found = txid, true
		c.pageSize, root = uint64(binary.LittleEndian.Uint32(b[8:])), binary.LittleEndian.Uint64(b[16:])
		c.pageCount = binary.LittleEndian.Uint64(b[40:])
	}
	if !found || c.pageSize == 0 {
		return 0, errors.New("both of its meta pages are damaged")
	}
	return root, nil
}

// checkPage checks a page and all pages below it. Its keys must be at least low and, unless high is nil, less than high.
func (c *boltChecker) checkPage(id uint64, low, high []byte, depth int) error {
	head := make([]byte, boltPageHeaderBytes)
	if id < 2 || id >= c.pageCount || depth > boltDepthMax {
		return errBoltPageDamaged
	}
	if _, err := c.file.ReadAt(head, int64(id*c.pageSize)); err != nil {
		return err
	}
	overflow := uint64(binary.LittleEndian.Uint32(head[12:]))
	if binary.LittleEndian.Uint64(head) != id || id+overflow >= c.pageCount {
		return errBoltPageDamaged
	}
	for i := id; i <= id+overflow; i++ {
		if c.seen[i] {
			return errBoltPageDamaged
		}
		c.seen[i] = true
	}
	data := make([]byte, (overflow+1)*c.pageSize)
	if _, err := c.file.ReadAt(data, int64(id*c.pageSize)); err != nil {
		return err
	}
	return c.checkElements(data, low, high, depth)
}

// boltElement is one element of a page: a key with a value in a leaf, or with a child page in a branch.
type boltElement struct {
	key, value []byte
	isBucket   bool
	child      uint64
}

// readBoltElement reads element i of a page. It returns false if the element is damaged.
//
// In a branch an element is position, key size and child page. In a leaf it is flags, position, key size and value size.
// Positions count from the start of the element.
func readBoltElement(data []byte, i int, leaf bool) (el boltElement, ok bool) {
	at := boltPageHeaderBytes + i*boltElementBytes
	if at+boltElementBytes > len(data) {
		return el, false
	}
	e := data[at:]
	word := func(n int) uint64 { return uint64(binary.LittleEndian.Uint32(e[n:])) }
	pos, key, value := word(0), word(4), uint64(0)
	if leaf {
		el.isBucket = word(0)&boltBucketFlag != 0
		pos, key, value = word(4), word(8), word(12)
		if word(0) > boltBucketFlag {
			return el, false
		}
	} else {
		el.child = binary.LittleEndian.Uint64(e[8:])
	}
	if pos+key+value > uint64(len(e)) {
		return el, false
	}
	el.key, el.value = e[pos:pos+key], e[pos+key:pos+key+value]
	return el, true
}

// checkElements checks the elements of a page, whose keys must ascend, and all pages below them.
func (c *boltChecker) checkElements(data, low, high []byte, depth int) error {
	flags, count := binary.LittleEndian.Uint16(data[8:]), int(binary.LittleEndian.Uint16(data[10:]))
	if flags != boltLeaf && (flags != boltBranch || count == 0) {
		return errBoltPageDamaged
	}
	elements := make([]boltElement, count)
	for i := range elements {
		el, ok := readBoltElement(data, i, flags == boltLeaf)
		elements[i] = el
		if !ok || bytes.Compare(el.key, low) < 0 || high != nil && bytes.Compare(el.key, high) >= 0 ||
			i > 0 && bytes.Compare(elements[i-1].key, el.key) >= 0 {
			return errBoltPageDamaged
		}
	}
	for i, el := range elements {
		var err error
		switch {
		case flags == boltBranch && i+1 < count:
			err = c.checkPage(el.child, el.key, elements[i+1].key, depth+1)
		case flags == boltBranch:
			err = c.checkPage(el.child, el.key, high, depth+1)
		case el.isBucket:
			err = c.checkBucket(el.value, depth+1)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkBucket checks the value of a bucket: the number of its root page and a sequence number. If the root page is 0, the
// bucket's only page follows in the value itself.
func (c *boltChecker) checkBucket(value []byte, depth int) error {
	if len(value) < 16 {
		return errBoltPageDamaged
	}
	if root := binary.LittleEndian.Uint64(value); root != 0 {
		return c.checkPage(root, nil, nil, depth)
	}
	if len(value) < 16+boltPageHeaderBytes || binary.LittleEndian.Uint16(value[24:]) != boltLeaf {
		return errBoltPageDamaged
	}
	return c.checkElements(value[16:], nil, nil, depth)
}
