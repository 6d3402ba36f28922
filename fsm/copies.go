package fsm

import "github.com/redfence/redfence/fsm/internal/rule"

// A key shows the client that created it. `redfence migrate` creates keys on behalf of others, so its copy passes to the first client that
// renews or changes it. A key that still shows CopierName has had no other writer, and `migrate --replace` may delete it.

// CopierName is the client name of `redfence migrate`.
const CopierName = "redfence-migrate"

// adopt returns the clientInfo for a record that the command changes without a new grant. The payer stays, so no quota refuses a renewal.
func (c *call) adopt(info *clientInfo) *clientInfo {
	if info.Name != CopierName || !c.s.has(rule.CopiesAdopted) {
		return info
	}
	return c.s.chargedTo(c.s.clientInfo(c.client), info.payer)
}
