package client

import (
	"cmp"
	"crypto/tls"
	"errors"
	"slices"
	"strings"

	"github.com/redfence/redfence/internal/redisurl"
)

// parseAddresses replaces Addresses by their plain forms, and sets the options that their URLs contain. Its errors contain no password.
func (o *Options) parseAddresses() error {
	if o.Dial != nil && !slices.ContainsFunc(o.Addresses, redisurl.IsURL) {
		return nil
	}
	var list []string
	for _, entry := range o.Addresses {
		if strings.HasPrefix(entry, "unix:") { // a path may contain a comma
			list = append(list, entry)
		} else {
			list = append(list, strings.Split(entry, ",")...)
		}
	}
	c, err := redisurl.Parse(list)
	switch {
	case err != nil:
		return err
	case c.User != "" && o.Username != "" && c.User != o.Username:
		return errors.New("the URL and Options.Username name different users")
	case c.Password != "" && o.Password != "" && c.Password != o.Password:
		return errors.New("the URL and Options.Password have different passwords")
	case c.User != "" && c.Password == "" && o.Password == "":
		return errors.New("the URL has a user but no password: write user:password@host, or :password@host for the default user")
	case c.HasDB && o.DB != 0 && c.DB != o.DB:
		return errors.New("the URL and Options.DB name different databases")
	case c.TLS && o.Dial != nil:
		return errors.New("rediss:// can't be combined with Options.Dial, which is responsible for TLS")
	}
	o.Addresses, o.Username, o.Password, o.DB = c.Addrs, cmp.Or(o.Username, c.User), cmp.Or(o.Password, c.Password), cmp.Or(o.DB, c.DB)
	if c.TLS && o.TLS == nil {
		o.TLS = new(tls.Config)
	}
	return nil
}
