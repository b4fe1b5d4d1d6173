// This module holds the manual pages of the `context` commands, which manage saved cluster
// configurations. `parsePages` reads this text. Its line markers are `#` command, `-` example
// title, `<` hidden setup, `$` example command, `!` reason why the example is not run for the docs,
// and `*` note for scripts.
export const contextPages = `# context
A context is a named cluster configuration: endpoints, certificates, user, and restrictions on what
commands may change. Select one for a single command with \`--context NAME\` or TSCTL_CONTEXT, or
make it the default context for all later commands with \`context use\`.

--endpoints and ETCDCTL_ENDPOINTS override the default context, but its restrictions still apply to
the endpoints that it lists. docs/reference/contexts.md has the rules.

By default, contexts are stored in \`~/.config/tsctl/config.yaml\`, which you can also edit by hand.
- save the settings of a cluster
$ tsctl context set prod --endpoints https://10.0.0.1:2379 --cacert ca.crt
- use them for all later commands
$ tsctl context use prod
- list the contexts
$ tsctl context list

# context set
Creates or updates a context from the global flags on the command line. An empty value removes a
setting. Without flags, it saves the ETCDCTL_ environment variables that are set.
- save a TLS cluster whose password is in a password manager
$ tsctl context set prod --endpoints https://10.0.0.1:2379,https://10.0.0.2:2379 --cacert ca.crt
--user root --password-command 'pass show etcd/prod'
- save the current environment variables
$ tsctl context set dev
- make a context read-only
$ tsctl context set dev --read-only
$ tsctl --context dev put a 1
* Any command that the context forbids exits with code 7 and writes nothing.

# context use
Sets the default context for all later commands that do not specify a cluster.
- use staging from now on
$ tsctl context set staging --endpoints 10.0.0.9:2379
$ tsctl context use staging
- stop using a context
$ tsctl context use --none
* When tsctl is invoked as etcdctl, a line that etcdctl accepts ignores the default context.

# context list
Lists the names of all contexts.
- list the names, then show a table
< tsctl context set dev --endpoints 10.0.0.1:2379
< tsctl context set prod --endpoints 10.0.0.2:2379 --protect /registry/
$ tsctl context list
$ tsctl context list -w table

# context show
Prints the settings of a context, by default the current one.
- check which cluster a command would connect to
< tsctl context set prod --endpoints 10.0.0.1:2379 --user root
$ tsctl --context prod context show --effective | grep endpoints
* Passwords, tokens and password commands are never printed.

# context remove
Removes a context. The cluster itself is not affected.
- remove a context that is no longer needed
< tsctl context set old --endpoints 10.0.0.1:2379
$ tsctl context remove old

# context import
Creates a context from kubeadm's files on a control plane node: the certificates in
/etc/kubernetes/pki/etcd and the static pod manifests. If etcd runs on other machines, its endpoints
are taken from the API server's manifest. You can also specify another directory or a single
manifest file. If the pod starts etcd with --config-file, as on RKE2, that file is read too.

Keys under /registry/ are protected from deletion, unless you pass --unprotect /registry/.
- import on a control plane node
$ sudo tsctl context import kubeadm
$ sudo tsctl --context kubernetes endpoint health
! needs a control plane
- import on an RKE2 server
$ sudo tsctl context import kubeadm /var/lib/rancher/rke2/agent/pod-manifests
! needs a control plane
`
