// This module holds the manual pages of the `auth`, `user` and `role` commands.
export const userPages = `# auth
Without authentication every client may do everything. To turn it on, add the user \`root\`, then
run \`auth enable\`. From then on every command needs --user or a client certificate.

# auth enable
Turns authentication on. The user root has to exist.
- the first user, then authentication
$ tsctl user add root:secret
$ tsctl auth enable
$ tsctl --user root:secret get name

# auth disable
Turns authentication off: every client may do everything again.
- as root
$ tsctl --user root:secret auth disable
! needs users

# auth status
Says whether authentication is on.
- whether it is on
$ tsctl auth status

# auth can-i
Tells whether the current user may read or write a key or a range of keys; writing includes
deleting. The server checks it; nothing is read or written. It works for users who may not look at
roles.
- one key
$ tsctl auth can-i read /app/name
- a prefix
$ tsctl auth can-i write /app/ --prefix
* Exit code 0 for yes, 7 for no. Without authentication everybody may.

# auth who-can
Prints every user who may read or write a key or all keys of a range, with the roles and the grants
that allow it, and the roles that would allow it and that nobody has. Writing includes deleting.
Only users with the role root may ask.
- who may change a key
< tsctl user add ann:secret
< tsctl role add app
< tsctl role grant-permission app readwrite /app/ --prefix
< tsctl user grant-role ann app
$ tsctl auth who-can write /app/name

# user
Users have roles, and roles have permissions for keys. The user root may do everything.

# user add
Adds a user. The password is asked for on the terminal, or follows the name after a colon. A user
with --no-password can only log in with a client certificate of that common name.
- with a password
$ tsctl user add ann:secret
- for a client certificate
$ tsctl user add backup --no-password

# user delete
Deletes a user.
- by name
< tsctl user add ann:secret
$ tsctl user delete ann

# user get
Prints the roles of a user, with --detail also what they permit.
- what ann may do
< tsctl user add ann:secret
< tsctl role add reader
< tsctl role grant-permission reader read /app/ --prefix
< tsctl user grant-role ann reader
$ tsctl user get ann --detail

# user list
Prints the names of all users.
- all users
< tsctl user add ann:secret
$ tsctl user list

# user passwd
Changes the password of a user. It is asked for on the terminal, or with --interactive=false read
from standard input.

With --data-dir it is changed in the directory of a member that is stopped: for when nobody knows
root's password. In a cluster of several only that member knows it then. Start it, and change the
password once more through its endpoint; the command prints how. A member that was started with
--wal-dir needs it here, too.
- nobody knows root's password
$ tsctl user passwd root --data-dir /var/lib/etcd
! needs such a directory
- from a script
< tsctl user add ann:secret
$ echo other | tsctl user passwd ann --interactive=false

# user grant-role
Gives a role to a user.
- ann may read
< tsctl user add ann:secret
< tsctl role add reader
$ tsctl user grant-role ann reader

# user revoke-role
Takes a role from a user.
- ann may no longer read
< tsctl user add ann:secret
< tsctl role add reader
< tsctl user grant-role ann reader
$ tsctl user revoke-role ann reader

# role
A role is a list of permissions: read, write or readwrite for a key, a range or a prefix.

# role add
Adds a role without permissions.
- a role
$ tsctl role add reader

# role delete
Deletes a role, and takes it from all users that have it.
- by name
< tsctl role add reader
$ tsctl role delete reader

# role get
Prints the permissions of a role.
- what the role permits
< tsctl role add reader
< tsctl role grant-permission reader read /app/ --prefix
$ tsctl role get reader

# role list
Prints the names of all roles.
- all roles
< tsctl role add reader
$ tsctl role list

# role grant-permission
Permits a role to read, write or both (\`readwrite\`): one key, the keys up to ENDKEY, or with
--prefix all keys that begin with KEY.
- read and write everything below /app/
< tsctl role add editor
$ tsctl role grant-permission editor readwrite /app/ --prefix

# role revoke-permission
Takes a permission from a role. The keys must be those with which it was granted.
- take it back
< tsctl role add editor
< tsctl role grant-permission editor readwrite /app/ --prefix
$ tsctl role revoke-permission editor /app/ --prefix
`
