// This module holds the manual pages of the `auth`, `user` and `role` commands. `parsePages` reads
// this text. Its line markers are `#` command, `-` example title, `<` hidden setup, `$` example
// command, `!` reason why the example is not run for the docs, and `*` note for scripts.
export const userPages = `# auth
Without authentication, every client has full access. To enable it, add the user \`root\` and run
\`auth enable\`. After that, every command needs --user or a client certificate.
- check whether authentication is enabled
$ tsctl auth status
- enable it, after adding the user root
$ tsctl auth enable
- check your own access to a key
$ tsctl auth can-i read /app/name

# auth enable
Enables authentication. The user root must exist.
- add the root user and enable authentication
$ tsctl user add root:secret
$ tsctl auth enable
$ tsctl --user root:secret get name

# auth disable
Disables authentication, which gives every client full access.
- disable authentication as root
$ tsctl --user root:secret auth disable
! needs users

# auth export
Prints all users with their roles, all roles with their permissions, and whether authentication is
enabled, as the YAML file that \`auth import\` reads. With -w json, the file is JSON. Passwords
cannot be read, and are never exported. This command requires the root role.

For a continuous backup in --from, the command prints the users and roles from the last snapshot
before the chosen revision or time.
- export users and roles
< tsctl user add ann:secret
< tsctl role add app
< tsctl role grant-permission app readwrite /app/ --prefix
< tsctl user grant-role ann app
$ tsctl auth export
- list them in a table
$ tsctl auth export -w table

# auth import
Makes users, roles and permissions match a YAML or JSON file, or standard input if the file is
\`-\`. Users and roles that are not in the file are kept, unless --prune is set. The user root and
the user who runs the command are never deleted and never lose the role root.
docs/reference/file-formats.md describes the file. This command requires the root role.

Existing users keep their passwords, unless --reset-passwords is set. If a user with
\`certificateOnly\` could still log in with a password, or one with \`passwordFrom\` has no
password, the exit code is 7.

The whole file is checked before the first change. Additions are applied first, and authentication
is enabled last. After an interruption, run the same command again to finish.
- preview the changes
< echo 'roles: { shop: [{ readwrite: /shop/ }] }' > access.yaml
< echo 'users: { shop: { roles: [shop], certificateOnly: true } }' >> access.yaml
$ tsctl auth import access.yaml --dry-run
- apply them, and delete all other users and roles
$ tsctl auth import access.yaml --prune --yes
* In a script, you must add --yes to delete users or roles, or to disable authentication. Without
--yes, nothing is changed and the exit code is 7.

# auth status
Prints whether authentication is enabled.
- check the status
$ tsctl auth status

# auth token
Logs in and prints a token. Commands use the token in ETCDCTL_AUTH_JWT_TOKEN instead of logging in,
which saves about 100 ms each.

By default, a token lasts 5 minutes. tsctl does not renew the token, so use --user for commands that
run longer.
- log in once for a whole script
$ token=$(tsctl --user root:secret auth token) && export ETCDCTL_AUTH_JWT_TOKEN=$token
$ tsctl get /app/name
! needs users
* The command always logs in with the user and password, even if a token is set. It prompts for a
password on standard error.
* If authentication is disabled, it prints no token and the exit code is 0.

# auth can-i
Checks whether the current user may read or write a key or a range. Write permission includes
deletion. The server tests the permission without reading or writing anything, so this also works
for users who may not view roles.
- check one key
$ tsctl auth can-i read /app/name
- check a prefix
$ tsctl auth can-i write /app/ --prefix
* The exit code is 0 for yes and 7 for no. If authentication is disabled, the result is always yes.

# auth who-can
Lists every user who may read or write a key or a whole range, with the roles and permissions that
allow it. The role root allows everything, even if it was never created with \`role add\`. A role
that allows the access is listed even if no user has that role. Write permission includes deletion.
This command requires the root role.
- list the users who may change a key
< tsctl user add ann:secret
< tsctl role add app
< tsctl role grant-permission app readwrite /app/ --prefix
< tsctl user grant-role ann app
$ tsctl auth who-can write /app/name

# user
Users have roles, and roles have permissions on keys. The user root has full access.
- add a user, with a prompt for the password
$ tsctl user add app
- give the user a role
$ tsctl user grant-role app reader
- list the users with their roles
$ tsctl user list --columns user,roles

# user add
Adds a user. Give the password as name:password, or enter it at the prompt. A user created with
--no-password can log in only with a client certificate whose common name is the user name.

With --interactive=false, it reads the password from standard input. The password is the whole line,
without the white space at its ends.
- add a user with a password
$ tsctl user add ann:secret
- add a user for a client certificate
$ tsctl user add backup --no-password

# user delete
Deletes a user.
- delete a user
< tsctl user add ann:secret
$ tsctl user delete ann

# user get
Prints the roles of a user.
- show ann's permissions
< tsctl user add ann:secret
< tsctl role add reader
< tsctl role grant-permission reader read /app/ --prefix
< tsctl user grant-role ann reader
$ tsctl user get ann --detail

# user list
Prints the names of all users.
- list all users
< tsctl user add ann:secret
$ tsctl user list
- include their roles
$ tsctl user list --columns user,roles -w jsonl

# user passwd
Changes a user's password. It prompts for the password or, with --interactive=false, reads it from
standard input as \`user add\` does.

With --data-dir, it changes the password in the data directory of a stopped member, which lets you
reset a lost root password. It prints the steps for the other members. If the member uses --wal-dir,
pass that flag too.
- reset a lost root password
$ tsctl user passwd root --data-dir /var/lib/etcd
! needs a data directory
- change a password from a script
< tsctl user add ann:secret
$ echo other | tsctl user passwd ann --interactive=false

# user grant-role
Grants a role to a user.
- grant the role reader to ann
< tsctl user add ann:secret
< tsctl role add reader
$ tsctl user grant-role ann reader

# user revoke-role
Revokes a role from a user.
- revoke the role reader from ann
< tsctl user add ann:secret
< tsctl role add reader
< tsctl user grant-role ann reader
$ tsctl user revoke-role ann reader

# role
A role is a set of permissions: read, write or readwrite on a key, a range or a prefix.
- add a role
$ tsctl role add reader
- let it read a prefix
$ tsctl role grant-permission reader read /app/ --prefix
- show its permissions
$ tsctl role get reader

# role add
Adds a role without permissions.
- add a role
$ tsctl role add reader

# role delete
Deletes a role and revokes it from all users.
- delete a role
< tsctl role add reader
$ tsctl role delete reader

# role get
Prints the permissions of a role.
- show the permissions of a role
< tsctl role add reader
< tsctl role grant-permission reader read /app/ --prefix
$ tsctl role get reader

# role list
Prints the names of all roles.
- list all roles
< tsctl role add reader
$ tsctl role list

# role grant-permission
Grants a role permission to read, write or both (\`readwrite\`) on a single key, the range up to
ENDKEY, or, with --prefix, all keys that begin with KEY. A grant replaces the role's earlier
permission for the same keys. For example, granting \`write\` after \`read\` removes \`read\`.
- allow reading and writing everything under /app/
< tsctl role add editor
$ tsctl role grant-permission editor readwrite /app/ --prefix
- allow reading every key
$ tsctl role grant-permission editor read "" --from-key

# role revoke-permission
Revokes a permission from a role. The key or range must match the one that was granted.
- revoke a permission on a prefix
< tsctl role add editor
< tsctl role grant-permission editor readwrite /app/ --prefix
$ tsctl role revoke-permission editor /app/ --prefix
`
