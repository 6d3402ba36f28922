// Package democlients has the clients of `redfence demo`. Tests of the server run them in virtual time.
package democlients
