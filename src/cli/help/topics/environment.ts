// This module describes the environment variables. `tsctl help environment` prints the
// descriptions, and `npm run manual` writes them into docs/reference/environment.md, to which their
// links are relative. The variables of the global flags are derived from the flags.
import { envVariableName, globalFlags } from '../../command-line/flags/global-flags.js'
import { formatDefinitions, formatLines, lineColumnsMax, withoutLinks } from '../layout.js'

/** One variable or several related ones, and their meaning. */
type Variables = readonly [names: readonly string[], meaning: string]

export interface VariableGroup {
  readonly title: string
  readonly introduction?: string
  readonly variables: readonly Variables[]
}

export const flagVariables: VariableGroup = {
  title: 'Variables for the global flags',
  introduction:
    'Each global flag has a variable. The flag overrides the variable, and an empty variable ' +
    'counts as unset. If you name a context with `--context` or `TSCTL_CONTEXT`, the settings ' +
    'of that context override the variables too. tsctl refuses an empty `TSCTL_CONTEXT`, ' +
    '`ETCDCTL_ENDPOINTS` or `ETCDCTL_USER` if the default context would take its place.',
  variables: globalFlags
    .map(({ name, description }): Variables => [[envVariableName(name)], description])
    .sort(([a], [b]) => (`${a}` < `${b}` ? -1 : 1)),
}

const commandVariables: VariableGroup = {
  title: 'Variables for single commands',
  variables: [
    [['ETCDCTL_CLUSTER'], 'The value `true` turns on `--cluster` for the `endpoint` commands.'],
    [
      ['ETCDCTL_WATCH_KEY', 'ETCDCTL_WATCH_RANGE_END'],
      '`watch` takes its key and the end of its range from these variables.',
    ],
    [['ETCDCTL_API'], 'tsctl always uses the v3 API. The value `2` only causes a warning.'],
    [
      ['TSCTL_STATUS_COLUMNS'],
      'The value `3.4` or `3.5` makes `endpoint status` print the columns of that etcdctl version.',
    ],
    [
      ['TSCTL_ASSUME_STOPPED'],
      'The value `1` confirms that etcd is stopped. `defrag --data-dir` and other commands that ' +
        'change a data directory need this confirmation if they cannot check for a running etcd.',
    ],
    [
      ['TSCTL_COMPLETION'],
      'Shell completion waits this long for the cluster. The default is `1s`. With `off`, ' +
        'completion does not contact the cluster.',
    ],
    [['VISUAL', 'EDITOR'], '`edit` starts this editor. `VISUAL` takes precedence.'],
    [
      ['DISPLAY', 'WAYLAND_DISPLAY', 'SSH_CONNECTION'],
      '`ui` reads these variables to decide whether it can open a browser.',
    ],
  ],
}

const outputVariables: VariableGroup = {
  title: 'Variables for the output',
  variables: [
    [['NO_COLOR'], 'A non-empty value turns colors off. `--color always` overrides this variable.'],
    [
      ['FORCE_COLOR'],
      'The value `1` keeps colors in a pipe, but only for commands that etcdctl does not have. ' +
        'The value `0` turns colors off.',
    ],
    [['TERM'], 'The value `dumb` turns off the pager, and colors that are not forced.'],
    [
      ['PAGER'],
      'On a terminal, this program shows the output of `help`, `diff`, `find` and `history`. ' +
        'The default is `less`, except on Windows. An empty value turns the pager off.',
    ],
    [['LESS'], '`less` takes its options from this variable. tsctl sets `FRX` if it is unset.'],
    [
      ['TZ', 'TZDIR'],
      '`TZ` is the time zone in which tsctl prints and reads local times. `TZDIR` is the folder ' +
        'of the time zone files.',
    ],
  ],
}

const fileVariables: VariableGroup = {
  title: 'Variables for files and certificates',
  variables: [
    [
      ['XDG_CONFIG_HOME'],
      'Contexts are stored in this folder, in the file tsctl/config.yaml. The default is ' +
        '`~/.config`.',
    ],
    [
      ['XDG_STATE_HOME'],
      'The files for undoing a change and the hashes of tokens are stored below this folder. ' +
        'The default is `~/.local/state`.',
    ],
    [
      ['NODE_COMPILE_CACHE', 'NODE_DISABLE_COMPILE_CACHE'],
      'On Node, tsctl keeps compiled code below `NODE_COMPILE_CACHE`, so that it starts faster. ' +
        'The default is the temporary folder. `NODE_DISABLE_COMPILE_CACHE=1` turns that off.',
    ],
    [['HOME', 'USERPROFILE'], '`~` stands for this folder. `HOME` takes precedence.'],
    [['TMPDIR'], 'Temporary files, such as an unpacked snapshot, are written to this folder.'],
    [
      ['SSL_CERT_FILE', 'SSL_CERT_DIR'],
      "Without `--cacert`, tsctl trusts the system's certificate authorities. These variables " +
        "replace the system's file and folders of certificates.",
    ],
    [
      ['NODE_EXTRA_CA_CERTS'],
      'Without `--cacert`, tsctl also trusts the certificate authorities in this file.',
    ],
  ],
}

const s3Variables: VariableGroup = {
  title: 'Variables for S3',
  introduction: 'For an `s3://` URL, tsctl reads these variables as the AWS CLI does.',
  variables: [
    [
      ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY', 'AWS_SESSION_TOKEN', 'AWS_SECURITY_TOKEN'],
      'These credentials take precedence over all other credentials.',
    ],
    [['AWS_PROFILE', 'AWS_DEFAULT_PROFILE'], 'tsctl uses this profile instead of `default`.'],
    [
      ['AWS_CONFIG_FILE', 'AWS_SHARED_CREDENTIALS_FILE'],
      'These files replace `~/.aws/config` and `~/.aws/credentials`.',
    ],
    [
      ['AWS_CREDENTIAL_FILE', 'BOTO_CONFIG'],
      'These files hold keys in the formats of older tools.',
    ],
    [
      ['AWS_REGION', 'AWS_DEFAULT_REGION'],
      'The bucket is in this region. The default is `us-east-1`.',
    ],
    [
      ['AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL'],
      'tsctl connects to this server instead of AWS. `--s3-endpoint` overrides both variables.',
    ],
    [
      ['AWS_IGNORE_CONFIGURED_ENDPOINT_URLS'],
      'The value `true` makes tsctl ignore the endpoint URLs in AWS variables and profiles.',
    ],
    [['AWS_CA_BUNDLE'], 'This PEM file replaces the trusted certificates for S3.'],
    [['AWS_MAX_ATTEMPTS'], 'A request for credentials is attempted at most this many times.'],
    [
      ['AWS_ROLE_ARN', 'AWS_ROLE_SESSION_NAME', 'AWS_WEB_IDENTITY_TOKEN_FILE'],
      'tsctl assumes this role with a web identity, as on EKS.',
    ],
    [['AWS_CONTAINER_*'], 'ECS and EKS Pod Identity set these variables to provide credentials.'],
    [
      ['AWS_EC2_METADATA_DISABLED'],
      'The value `true` keeps tsctl from requesting the credentials of an EC2 instance.',
    ],
    [
      ['AWS_METADATA_SERVICE_TIMEOUT', 'AWS_METADATA_SERVICE_NUM_ATTEMPTS'],
      'These variables limit the request for the credentials of an EC2 instance. The defaults ' +
        'are 1 second and 1 attempt.',
    ],
    [
      ['HTTPS_PROXY', 'https_proxy', 'NO_PROXY', 'no_proxy'],
      'Requests to S3 over HTTPS use this proxy, except for the hosts in `NO_PROXY`. Connections ' +
        'to etcd use only the proxy in `--proxy-url`.',
    ],
  ],
}

const serverVariables: VariableGroup = {
  title: 'Variables for the server',
  variables: [
    [
      ['ETCD_*'],
      'Each [flag of `tsctl server`](server-flags.md) has a variable, such as ' +
        '`ETCD_DATA_DIR` for `--data-dir`. The flag overrides the variable. With ' +
        '`--config-file`, the server reads its settings only from that file.',
    ],
    [
      ['NOTIFY_SOCKET'],
      'systemd sets this variable, and the server reports there that it is ready.',
    ],
    [
      ['NODE_OPTIONS'],
      'On Node, `--max-old-space-size=MEGABYTES` in this variable sets the limit of the heap.',
    ],
  ],
}

const childVariables: VariableGroup = {
  title: 'Variables that tsctl sets for a child command',
  variables: [
    [
      ['ETCD_WATCH_EVENT_TYPE', 'ETCD_WATCH_KEY', 'ETCD_WATCH_VALUE', 'ETCD_WATCH_REVISION'],
      '`watch` passes the event. As in etcdctl, the type, the key and the value are in quotes.',
    ],
    [['ETCD_LOCK_KEY', 'ETCD_LOCK_REV'], '`lock` passes the key and the revision of the lock.'],
    [
      ['ETCDCTL_ENDPOINTS', 'TSCTL_SERVER_URL'],
      '`run` passes the address of its temporary server. It removes the variables that describe ' +
        'another cluster, such as `ETCDCTL_USER` and `TSCTL_CONTEXT`.',
    ],
    [
      ['TSCTL_JOB'],
      'tsctl uses this variable to find the processes that a child command has started. ' +
        'Leave it unchanged.',
    ],
  ],
}

export const variableGroups: readonly VariableGroup[] = [
  flagVariables,
  commandVariables,
  outputVariables,
  fileVariables,
  s3Variables,
  serverVariables,
  childVariables,
]

/** Returns the text of `tsctl help environment`. */
export const formatEnvironmentHelp = (): string =>
  [
    ...variableGroups.map(formatGroup),
    formatLines('docs/reference/contexts.md has the precedence of flags, variables and contexts.'),
  ].join('\n')

function formatGroup(group: VariableGroup): string {
  const { title, introduction, variables } = group
  const rows = variables.map(([names, meaning]) => ({
    term: names.join(', '),
    description: withoutLinks(meaning),
  }))
  // Only the variables of the flags are short enough to have their descriptions beside them.
  const list =
    group === flagVariables
      ? formatDefinitions(
          rows.map((row) => ({ ...row, term: `  ${row.term}` })),
          lineColumnsMax,
        )
      : rows
          .map((it) => formatLines(it.term, '  ') + formatLines(it.description, '      '))
          .join('')
  const paragraph = introduction === undefined ? '' : `${formatLines(introduction, '  ')}\n`
  return `${title}:\n${paragraph}${list}`
}
