// This module holds the manual pages of the `context` commands, which manage saved cluster
// configurations.
export const contextPages = `# context
A context is a cluster with a name: its endpoints, certificates and user, and what commands must not
do to it. \`--context NAME\` or TSCTL_CONTEXT names one for a command, \`context use\` chooses one
for all further ones. \`--endpoints\`, and ETCDCTL_ENDPOINTS where no context is named, switch it
off as a whole, so that no password reaches another cluster.

Contexts are kept in \`$XDG_CONFIG_HOME/tsctl/config.yaml\`, else \`~/.config/tsctl/config.yaml\`,
which may be edited by hand.

# context set
Stores the global flags that are given under a name, or changes them where the name is known; an
empty value removes a setting. Without flags it stores the variables of ETCDCTL_ that are set.

With --read-only every write is refused before anything is sent; with --protect every deletion that
could reach a key below the prefix.
- a cluster with TLS, whose password is kept elsewhere
$ tsctl context set prod --endpoints https://10.0.0.1:2379,https://10.0.0.2:2379 --cacert ca.crt
--user root --password-command 'pass show etcd/prod'
- what the variables say now
$ tsctl context set dev
- a cluster to look at only
$ tsctl context set dev --read-only
$ tsctl --context dev put a 1
* Exit code 7 of any command: the context forbids it, and nothing was sent.

# context use
Selects the context of all later commands that do not name a cluster.
- work with staging from now on
$ tsctl context set staging --endpoints 10.0.0.9:2379
$ tsctl context use staging
- work with none
$ tsctl context use --none
* It does not count under the name etcdctl.

# context list
Prints the names of all contexts; other formats tell more of each.
- names, and a table
< tsctl context set dev --endpoints 10.0.0.1:2379
< tsctl context set prod --endpoints 10.0.0.2:2379 --protect /registry/
$ tsctl context list
$ tsctl context list -w table

# context show
Prints the settings of a context, by default of the one that counts. With --effective it prints
every global flag as this command has it, and where the value comes from.
- which cluster a command would reach
< tsctl context set prod --endpoints 10.0.0.1:2379 --user root
$ tsctl --context prod context show --effective | grep endpoints
* Passwords, tokens and password commands are never printed.

# context remove
Removes a context. The cluster itself does not change.
- one that is gone
< tsctl context set old --endpoints 10.0.0.1:2379
$ tsctl context remove old

# context import
Makes a context from what kubeadm left on a control plane: the certificates in
/etc/kubernetes/pki/etcd, and the manifests of the static pods. If etcd runs on other machines, the
manifest of the API server names them. You can name another folder, or the file of one manifest.
Everything below /registry/ is protected from deletion; --protect= lifts that.
- on a control plane
$ sudo tsctl context import kubeadm
$ sudo tsctl --context kubernetes endpoint health
! needs a control plane
`
