package console

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/redfence/redfence/server/model"
)

var errNameGone = errors.New("its name is too long for a URL, and no held lock has it")

// nameDigest identifies a name that is too long to show, or for a URL.
func nameDigest(name string) string { return fmt.Sprintf("%.16x", sha256.Sum256([]byte(name))) }

// lockName is like visible, but names that differ only beyond the limit look different.
func lockName(name string, limit int) string {
	if len(name) <= limit {
		return visible(name, limit)
	}
	return visible(name, limit) + " #" + nameDigest(name)[:8]
}

// lockLink returns the link to a lock's page. For a name that is too long, it has the beginning and the digest.
func lockLink(db uint8, name string) string {
	if len(name) > linkMax || len(url.QueryEscape(name)) > linkMax {
		return link(db, "lock", name[:textMax], "digest", nameDigest(name))
	}
	return link(db, "lock", name)
}

// findName replaces the beginning of a name in a query by the name of the held lock that has the query's digest.
func (c *Console) findName(ctx context.Context, q *query) error {
	ctx, cancel := context.WithTimeout(ctx, PageTimeout+sortTime)
	defer cancel()
	var name string
	pattern := model.PatternOf(q.Lock) + "*"
	err, ok := within(ctx, c.clusterQueries, func() error {
		_, err := c.scan(ctx, q.DB, pattern, func(l *model.Lock) bool {
			if nameDigest(l.Key) == q.Digest {
				name = strings.Clone(l.Key)
			}
			return name == ""
		})
		return err
	})
	switch {
	case !ok:
		return errTimeout
	case err != nil:
		return err
	case name == "":
		return errNameGone
	}
	q.Lock = name
	return nil
}
