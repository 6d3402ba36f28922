package compare

import "strings"

// displayed returns a text with the terms that the pages and the progress lines use. The values of report.json keep their released wording,
// since programs select runs by them.
var displayed = strings.NewReplacer(
	"nothing kept", "no persistence",
	"fsync always", "appendfsync always",
	"comes back without what it didn't keep", "restarts without its unpersisted keys",
	"started again", "restarted",
	"stands still until its lease has ended", "pauses until its lease has expired",
	"is dead", "is down",
	"is stopped and goes on", "is paused and resumed",
	"goes on later", "resumed later",
	"is cut off", "is partitioned",
	"processors", "CPUs",
).Replace
