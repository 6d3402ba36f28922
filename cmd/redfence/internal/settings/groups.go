package settings

import "github.com/spf13/pflag"

// Titles of the groups of flags.
const (
	groupNode       = "Node"
	groupClients    = "Client ports"
	groupCluster    = "Cluster"
	groupAuth       = "Authentication"
	groupTLS        = "TLS"
	groupLimits     = "Limits"
	groupStorage    = "Storage"
	groupMonitor    = "Monitoring and logging"
	GroupConnection = "Connection" // of the commands that connect to a cluster
)

// groupTitles lists the groups in the order of the help. The flags without a group come first.
var groupTitles = []string{"", groupNode, groupClients, groupCluster, groupAuth, groupTLS, groupLimits, groupStorage, groupMonitor, GroupConnection}

// groupAnnotation is the key of a flag's group among its annotations.
const groupAnnotation = "group"

// Group is a section of the help.
type Group struct {
	Title string // "" for the flags without a group
	Flags []*pflag.Flag
}

// InGroup calls add, and puts the flags that it adds to fs into the group with a title.
func InGroup(fs *pflag.FlagSet, title string, add func(*pflag.FlagSet)) {
	added := pflag.NewFlagSet(title, pflag.ContinueOnError)
	added.SortFlags = false
	add(added)
	added.VisitAll(func(f *pflag.Flag) { f.Annotations = map[string][]string{groupAnnotation: {title}} })
	fs.AddFlagSet(added)
}

// Groups returns the visible flags of fs by group, in the order of their definition.
func Groups(fs *pflag.FlagSet) (groups []Group) {
	defer func(sorted bool) { fs.SortFlags = sorted }(fs.SortFlags)
	fs.SortFlags = false
	byTitle := map[string][]*pflag.Flag{}
	fs.VisitAll(func(f *pflag.Flag) {
		title := ""
		if titles := f.Annotations[groupAnnotation]; len(titles) > 0 {
			title = titles[0]
		}
		if !f.Hidden {
			byTitle[title] = append(byTitle[title], f)
		}
	})
	for _, title := range groupTitles {
		if flags := byTitle[title]; len(flags) > 0 {
			groups = append(groups, Group{title, flags})
		}
	}
	return groups
}
