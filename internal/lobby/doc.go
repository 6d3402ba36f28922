// Package lobby holds connections that have yet to say who they are or what they want.
//
// It promises that there are never many of them, and that whoever opens connections and
// says nothing doesn't keep others out: it is the one who has been silent for longest that
// has to go. It never reads or writes.
package lobby
