package server

import (
	"crypto/subtle"
	"crypto/x509"

	"github.com/redfence/redfence/fsm/acl"
)

// credential is what a client has shown, at any entrance: the shared port, a seat, the unix socket or the console.
type credential struct {
	user, hash  string            // of a login with a password; hash is "" without one
	certificate *x509.Certificate // verified; nil for none
	// mustProve is set where a client without a certificate could get in though the ports for clients need one. A user without a
	// password is not enough there.
	mustProve bool
}

// withPassword returns the credential with a login.
func (cr credential) withPassword(user, password string) credential {
	cr.user, cr.hash = user, acl.HashPassword(password)
	return cr
}

// identify returns the user of a credential among all, nil if it names none that may log in. A password decides if there is one, then the
// certificate. Every other client is the default user, if that needs no password.
func (s *Server) identify(all *acl.Users, cr credential) *acl.User {
	isOpen := func(u *acl.User) bool { return u.Open(s.cfg.Password) && !cr.mustProve }
	if cr.hash != "" {
		if u := all.Find(cr.user); u != nil && u.Enabled && (s.hasPassword(u, cr.hash) || isOpen(u)) {
			return u
		}
		return nil
	}
	for _, name := range s.namesIn(cr.certificate, all) {
		if u := all.Find(name); u != nil && u.Enabled {
			return u
		}
	}
	if u := all.Find(acl.Default); isOpen(u) {
		return u
	}
	return nil
}

// mayNameUser reports whether a credential has a certificate that could name a user which this node doesn't know yet.
func (s *Server) mayNameUser(cr credential) bool {
	return cr.certificate != nil && s.cfg.CertificateUsers
}

// hasPassword reports whether a user has the password of a hash. It takes as long for a wrong one as for a right one.
func (s *Server) hasPassword(u *acl.User, hash string) bool {
	right := 0
	for _, own := range u.Passwords(s.cfg.Password) {
		right |= subtle.ConstantTimeCompare([]byte(hash), []byte(own))
	}
	return right == 1
}

// namesIn returns the user names of a certificate: those of its URI SANs that are users, else its common name. So a user that is named by
// a URI and disabled doesn't become another one by its common name.
func (s *Server) namesIn(cert *x509.Certificate, all *acl.Users) (names []string) {
	if cert == nil || !s.cfg.CertificateUsers {
		return nil
	}
	for _, uri := range cert.URIs {
		if name := uri.String(); all.Find(name) != nil {
			names = append(names, name)
		}
	}
	if len(names) == 0 && cert.Subject.CommonName != "" {
		names = append(names, cert.Subject.CommonName)
	}
	return names
}
