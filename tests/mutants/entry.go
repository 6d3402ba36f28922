package main

// entryMutants each let a node into a cluster that must stay out, or create a cluster that must not exist.
var entryMutants = []mutant{
	{
		name: "secret-without-a-proof", promise: "P4", file: "server/replica/internal/connect/prove.go",
		find: "if !ok {\n\t\treturn wire.OtherSecret, prove, nil", replace: "if !ok && secret != \"\" {\n\t\treturn wire.OtherSecret, prove, nil",
		pkg: "./server/replica/internal/connect", run: "TestClusterSecret",
	},
	{
		name: "proof-without-its-session", promise: "P4", file: "server/replica/internal/connect/anonymous.go",
		find: "return string(binding), err", replace: "return string(binding[:0]), err",
		pkg: "./server/replica/internal/connect", run: "TestNoProcessGetsBetweenNodes",
	},
	{
		name: "empty-disks-create-a-cluster", promise: "P4", file: "server/replica/internal/membership/bootstrap.go",
		find: "return states[node].AwaitsInit })", replace: "return states[node].AwaitsInit && node == nodes[0] })",
		pkg: "./server/replica", run: "TestEmptyNodesWaitForInit",
	},
}
