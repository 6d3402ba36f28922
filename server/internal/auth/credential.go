package auth

import (
	"crypto/subtle"
	"crypto/x509"

	"github.com/redfence/redfence/fsm/acl"
	"github.com/redfence/redfence/fsm/reply"
	"github.com/redfence/redfence/server/internal/errs"
)

// Credential is the password or certificate of a client of the shared port, a seat, the unix socket or the console.
type Credential struct {
	User, hash  string            // of a login with a password; hash is "" without one
	Certificate *x509.Certificate // verified; nil for none
	// MustProve is set where a client without a certificate could get in though the ports for clients need one. A user without a
	// password is not enough there.
	MustProve bool
}

// WithPassword returns the credential with a login.
func (cr Credential) WithPassword(user, password string) Credential {
	cr.User, cr.hash = user, acl.HashPassword(password)
	return cr
}

// HasPassword reports whether the client has logged in with a password.
func (cr Credential) HasPassword() bool { return cr.hash != "" }

// Identify returns the user of a credential among all, nil if it names none that may log in. A password decides if there is one, then the
// certificate. Every other client is the default user, if that needs no password.
func (a *Authenticator) Identify(all *acl.Users, cr Credential) *acl.User {
	isOpen := func(u *acl.User) bool { return u.Open(a.cfg.Password) && !cr.MustProve }
	if cr.hash != "" {
		if u := all.Find(cr.User); u != nil && u.Enabled && (a.matchesPassword(u, cr.hash) || isOpen(u)) {
			return u
		}
		return nil
	}
	for _, name := range a.namesIn(cr.Certificate, all) {
		if u := all.Find(name); u != nil && u.Enabled {
			return u
		}
	}
	if u := all.Find(acl.Default); isOpen(u) {
		return u
	}
	return nil
}

// MayNameUser reports whether a credential has a certificate that could name a user which this node doesn't know yet.
func (a *Authenticator) MayNameUser(cr Credential) bool {
	return cr.Certificate != nil && a.cfg.CertificateUsers
}

// matchesPassword reports whether a user has the password of a hash. It takes as long for a wrong one as for a right one.
func (a *Authenticator) matchesPassword(u *acl.User, hash string) bool {
	right := 0
	for _, own := range u.Passwords(a.cfg.Password) {
		right |= subtle.ConstantTimeCompare([]byte(hash), []byte(own))
	}
	return right == 1
}

// namesIn returns the user names of a certificate: those of its URI SANs that are users, else its common name. So a user that is named by
// a URI and disabled doesn't become another one by its common name.
func (a *Authenticator) namesIn(cert *x509.Certificate, all *acl.Users) (names []string) {
	if cert == nil || !a.cfg.CertificateUsers {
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

// LogIn returns the user of a credential with a password, or nil and an error. A user that was just created on another node may not be here
// yet, so the node catches up with the cluster before it refuses. If it can't, the password may be right: WRONGPASS would make the client
// give up. A failure is recorded unless it only shows that the node is behind, so that password guessing is visible.
func (a *Authenticator) LogIn(cr Credential, record func()) (u *acl.User, provisional bool, refusal reply.Value) {
	provisional = !a.HasCurrentUsers()
	u = a.Identify(a.KnownUsers(), cr)
	if u != nil {
		return u, provisional, refusal
	}
	refusal = errs.WrongPass
	if err := a.catchUpForLogin(); err == nil {
		provisional, u = !a.HasCurrentUsers(), a.Identify(a.KnownUsers(), cr)
	} else if a.IsStarting() || !a.backend.Users().Initial() {
		refusal = a.UncheckedReply(err)
	}
	if u != nil {
		return u, provisional, reply.Value{}
	}
	if refusal.Str == errs.WrongPass.Str || a.KnownUsers().Find(cr.User) != nil {
		record()
	}
	return nil, false, refusal
}

// OpenToAll reports whether clients can be the default user without a password.
func (a *Authenticator) OpenToAll() bool { return a.Identify(a.KnownUsers(), Credential{}) != nil }
