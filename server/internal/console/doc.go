// Package console is the web page that shows people a node, its cluster and its locks, and lets them ask for a lock or break it.
//
// It guarantees that a page comes within a second also when the node has no leader, keeps a bounded number of queries waiting and of open
// pages updated, and shows locks only to those who may read them: an owner's value is all that it takes to release a lock. It changes a lock
// only for a user with the right, who has confirmed it on a page of its own, and only while the holder is the one that the page showed.
// It reports only the outcomes of forms that it has executed. Whatever bytes a name has, it can't run as a script or look like
// another name.
//
// Package server makes one Console for its node and serves it at the paths of Paths. It may serve several requests at once.
//
// Read serve.go first, then page.go; the templates are in pages.
package console
