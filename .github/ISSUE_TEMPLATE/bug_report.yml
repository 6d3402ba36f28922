name: Bug report
description: Redfence or one of its clients doesn't work as documented.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: >
        Remove passwords and secrets from what you paste. If a client can make two others hold one lock,
        [report it in private](https://github.com/redfence/redfence/security/advisories/new).
  - type: textarea
    id: problem
    attributes:
      label: What happened, and what did you expect?
      description: Include the steps or a program that reproduces it.
    validations:
      required: true
  - type: input
    id: version
    attributes:
      label: Version
      description: The output of `redfence version`.
    validations:
      required: true
  - type: textarea
    id: status
    attributes:
      label: Cluster status
      description: The output of `redfence cluster status`, or its error.
      render: text
    validations:
      required: true
  - type: input
    id: client
    attributes:
      label: Client
      description: The lock library and Redis driver with their versions, and whether they use seats, the shared port or Sentinel.
  - type: textarea
    id: logs
    attributes:
      label: Logs
      description: Each node's log around that time. For a problem with one lock, add the output of `redfence explain NAME`.
      render: text
