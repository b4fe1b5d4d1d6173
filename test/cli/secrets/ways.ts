// The ways in which tsctl can be given a secret, including malformed ones.
import { type CommandCase, serverUrlFlags } from './commands.js'
import { mark } from './mark.js'

/** The servers and the credentials of one run. Addresses have the form HOST:PORT. */
export interface Scene {
  readonly address: string
  readonly otherAddress: string
  readonly s3Address: string
  /** A cluster that is up in every scene, so that a command gets as far as its second cluster. */
  readonly liveAddress: string
  /** A SOCKS5 proxy and an HTTP proxy, with the same login as the clusters. */
  readonly proxyAddresses: Readonly<Record<'socks5' | 'http', string>>
  /** The password of `root`. It contains the mark. */
  readonly password: string
  readonly token: string
}

/** What a way adds to a command. In all texts, HOME stands for the run's own folder. */
export interface Given {
  /** The value of --endpoints, or null for no such flag. The default is `Scene.address`. */
  readonly endpoints?: string | null
  readonly flags?: readonly string[]
  readonly env?: Readonly<Record<string, string>>
  /** Files by their path in HOME. */
  readonly files?: Readonly<Record<string, string>>
  readonly stdin?: string
  /** Rewrites each argument of the command's own line. */
  rewrite?(arg: string): string | string[]
}

export interface Way {
  readonly name: string
  /** The text between the two marks of which the password consists. */
  readonly separator?: string
  /** Whether `get` must succeed if the server accepts the secret, and fail otherwise. */
  readonly logsIn?: boolean
  appliesTo?(command: CommandCase): boolean
  give(scene: Scene): Given
}

export const passwordOf = ({ separator = '-' }: Way): string => `${mark}${separator}${mark}`

export const contextsFile = '.config/tsctl/config.yaml'

/** An unmarked login, for the ways whose secret is not the login to the first cluster. */
export const admin = { name: 'admin', password: 'unmarked' }
const asAdmin = { ETCDCTL_USER: `${admin.name}:${admin.password}` }

const way = (name: string, give: Way['give'], rest?: Partial<Way>): Way => ({ name, give, ...rest })
const login = (name: string, give: Way['give']): Way => way(name, give, { logsIn: true })

/** Returns the way, and a variant for each separator in the password. */
const withSeparators = (base: Way, separators: readonly string[]): Way[] => [
  base,
  ...separators.map((separator) => ({
    ...base,
    name: `${base.name}, with ${JSON.stringify(separator)}`,
    separator,
    logsIn: false,
  })),
]

const textSeparators = ['\n', 'é€']
const urlSeparators = ['@', '/', ',', '#', '?', '%', ' ', '"', '\n', '€']

const urlWith = (password: string, address: string): string => `http://root:${password}@${address}`

const contextText = (address: string, fields: string): string =>
  `contexts:\n  marked:\n    endpoints: ${address}\n    ${fields.replaceAll('\n', '\n    ')}\n`

const inContext = (address: string, fields: string): Given => ({
  endpoints: null,
  env: { TSCTL_CONTEXT: 'marked' },
  files: { [contextsFile]: contextText(address, fields) },
})

const passwordWays = [
  ...withSeparators(
    login('--user NAME:PASSWORD', (it) => ({ flags: ['--user', `root:${it.password}`] })),
    [...textSeparators, ':'],
  ),
  login('--password', (it) => ({ flags: ['--user=root', `--password=${it.password}`] })),
  login('ETCDCTL_USER', (it) => ({ env: { ETCDCTL_USER: `root:${it.password}` } })),
  login('ETCDCTL_PASSWORD', (it) => ({
    env: { ETCDCTL_USER: 'root', ETCDCTL_PASSWORD: it.password },
  })),
  login('the prompt', (it) => ({ flags: ['--user', 'root'], stdin: `${it.password}\n` })),
  way('--password without --user', (it) => ({ flags: ['--password', it.password] })),
  way('--user without a name', (it) => ({ flags: [`--user=:${it.password}`] })),
  way('--user NAME:PASSWORD and ETCDCTL_PASSWORD', (it) => ({
    flags: ['--user', `root:${it.password}`],
    env: { ETCDCTL_PASSWORD: it.password },
  })),
  way('ETCDCTL_USER and --password', (it) => ({
    flags: ['--password', it.password],
    env: { ETCDCTL_USER: `root:${it.password}` },
  })),
  way('--user and ETCDCTL_USER', (it) => ({
    flags: ['--user', `root:${it.password}`],
    env: { ETCDCTL_USER: `root:${it.password}` },
  })),
  way('a misspelt flag', (it) => ({ flags: [`--pasword=${it.password}`] })),
  way('a misspelt flag with a separate value', (it) => ({
    flags: ['--usr', `root:${it.password}`],
  })),
  way('a flag with one dash', (it) => ({ flags: [`-password=${it.password}`] })),
  way('a flag with three dashes', (it) => ({ flags: [`---password=${it.password}`] })),
  way('a misspelt variable', (it) => ({ env: { ...asAdmin, ETCDCTL_PASWORD: it.password } })),
]

const tokenWays = [
  login('--auth-jwt-token', (it) => ({ flags: ['--auth-jwt-token', it.token] })),
  login('ETCDCTL_AUTH_JWT_TOKEN', (it) => ({ env: { ETCDCTL_AUTH_JWT_TOKEN: it.token } })),
  ...withSeparators(
    way('an invalid token', (it) => ({ flags: [`--auth-jwt-token=${it.password}`] })),
    [...textSeparators, '\r', '\x01'],
  ),
  way('a token and a password', (it) => ({
    env: { ETCDCTL_AUTH_JWT_TOKEN: it.token, ETCDCTL_USER: `root:${it.password}` },
  })),
]

const brokenFields = [
  'password: "SECRET',
  'password: SECRET: x',
  'password:SECRET',
  'password: [SECRET]',
  'password: *SECRET',
  'password: !SECRET x',
  'password: |SECRET',
  'password: @SECRET',
  'password: "\\qSECRET"',
  'password: SECRET\npassword: SECRET',
  'pasword: SECRET',
  'protect: { password:SECRET }',
]

const contextWays = [
  login('password in a context', (it) =>
    inContext(it.address, `user: root\npassword: ${it.password}`),
  ),
  login('user in a context', (it) => inContext(it.address, `user: root:${it.password}`)),
  login('a token in a context', (it) => inContext(it.address, `authJwtToken: ${it.token}`)),
  login('passwordCommand', (it) => {
    const given = inContext(it.address, 'user: root\npasswordCommand: cat HOME/password')
    return { ...given, files: { ...given.files, password: it.password } }
  }),
  way('a password in passwordCommand', (it) =>
    inContext(it.address, `user: root\npasswordCommand: echo ${it.password}; false`),
  ),
  way('two passwords in a context', (it) =>
    inContext(it.address, `user: root:${it.password}\npassword: ${it.password}`),
  ),
  way('a context with the same fields inline', (it) => ({
    ...inContext('', ''),
    files: {
      [contextsFile]: `contexts: { marked: { endpoints: ${it.address}, password:${it.password} } }`,
    },
  })),
  ...withSeparators(
    way('user info in a context', (it) =>
      inContext(urlWith(it.password, it.address), `user: ${asAdmin.ETCDCTL_USER}`),
    ),
    [','],
  ),
  ...brokenFields.map((field) =>
    way(`a context with ${JSON.stringify(field)}`, (it) =>
      inContext(it.address, `user: root\n${field.replaceAll('SECRET', it.password)}`),
    ),
  ),
]

const endpointWays = [
  ...withSeparators(
    login('user info in --endpoints', (it) => ({
      endpoints: urlWith(it.password, it.address),
      env: asAdmin,
    })),
    urlSeparators,
  ),
  ...['root:SECRET@ADDRESS', 'htp://root:SECRET@ADDRESS', 'https://root:SECRET@ADDRESS']
    .concat('http:/root:SECRET@ADDRESS', 'http://SECRET@ADDRESS', 'ADDRESS,http://a:SECRET@ADDRESS')
    .map((form) =>
      way(`--endpoints ${form}`, (it) => ({
        endpoints: form.replaceAll('ADDRESS', it.address).replace('SECRET', it.password),
        env: asAdmin,
      })),
    ),
  login('user info in ETCDCTL_ENDPOINTS', (it) => ({
    endpoints: null,
    env: { ...asAdmin, ETCDCTL_ENDPOINTS: urlWith(it.password, it.address) },
  })),
  way('user info in --endpoints and ETCDCTL_ENDPOINTS', (it) => ({
    endpoints: urlWith(it.password, it.address),
    env: { ...asAdmin, ETCDCTL_ENDPOINTS: urlWith(it.password, it.address) },
  })),
]

const proxyUrlWith = ({ password, proxyAddresses }: Scene, scheme: 'socks5' | 'http'): string =>
  `${scheme}://root:${password}@${proxyAddresses[scheme]}`

const proxyWays = [
  ...withSeparators(
    login('a login in --proxy-url', (it) => ({
      env: asAdmin,
      flags: ['--proxy-url', proxyUrlWith(it, 'socks5')],
    })),
    ['@', '/', '%', '\n'],
  ),
  login('a login in ETCDCTL_PROXY_URL', (it) => ({
    env: { ...asAdmin, ETCDCTL_PROXY_URL: proxyUrlWith(it, 'http') },
  })),
  login("a login in a context's proxy", (it) =>
    inContext(it.address, `user: ${asAdmin.ETCDCTL_USER}\nproxyUrl: ${proxyUrlWith(it, 'socks5')}`),
  ),
  ...['root:SECRET@127.0.0.1:9', 'socks4://root:SECRET@127.0.0.1:9', 'http://root:SECRET'].flatMap(
    (form) => {
      const urlOf = ({ password }: Scene): string => form.replace('SECRET', password)
      return [
        way(`--proxy-url ${form}`, (it) => ({ flags: ['--proxy-url', urlOf(it)] })),
        way(`ETCDCTL_PROXY_URL=${form}`, (it) => ({ env: { ETCDCTL_PROXY_URL: urlOf(it) } })),
        way(`proxyUrl: ${form}`, (it) => inContext(it.address, `proxyUrl: ${urlOf(it)}`)),
      ]
    },
  ),
]

const hasFlag = (flag: string) => (command: CommandCase) => command.valueFlags.includes(flag)
const hasText = (text: string) => (command: CommandCase) => command.line.includes(text)
const replacing = (from: RegExp | string, to: string) => (arg: string) => arg.replace(from, to)

const secondClusterWays = [
  ...withSeparators(
    way(
      'user info in the second cluster',
      (it) => ({
        endpoints: it.liveAddress,
        env: asAdmin,
        rewrite: replacing('OTHER', urlWith(it.password, it.otherAddress)),
      }),
      { appliesTo: hasText('OTHER') },
    ),
    urlSeparators,
  ),
  way(
    'user info in the second cluster, without a scheme',
    (it) => ({
      env: asAdmin,
      rewrite: replacing('OTHER', `root:${it.password}@${it.otherAddress}`),
    }),
    { appliesTo: hasText('OTHER') },
  ),
  way(
    'a context as the second cluster',
    (it) => ({
      endpoints: it.liveAddress,
      env: asAdmin,
      files: { [contextsFile]: contextText(it.otherAddress, `user: root:${it.password}`) },
      rewrite: replacing('OTHER', 'marked'),
    }),
    { appliesTo: (command) => hasText('OTHER')(command) && command.name !== 'make-mirror' },
  ),
  way(
    '--dest-user and --dest-password',
    (it) => ({
      env: asAdmin,
      flags: [`--dest-user=root:${it.password}`, `--dest-password=${it.password}`],
    }),
    { appliesTo: hasFlag('dest-password') },
  ),
]

const accessFile = (user: string): string => `users:\n  new: ${user}\nroles: {}\n`

const accessFileWays = [
  '{ passwordFrom: { env: NEW_PASSWORD } }',
  '{ passwordFrom: { file: HOME/password } }',
  '{ passwordFrom: SECRET }',
  '{ password: SECRET }',
  '{ password:SECRET }',
  '{ password: "SECRET }',
  '{ password: *SECRET }',
  'SECRET',
].map((user) =>
  way(
    `an access file with ${user}`,
    (it) => ({
      env: { ...asAdmin, NEW_PASSWORD: it.password },
      files: {
        'access.yaml': accessFile(user.replace('SECRET', it.password)),
        password: it.password,
      },
      rewrite: (arg) =>
        arg === 'run'
          ? [arg, '--load-access=HOME/access.yaml']
          : arg.replace('DIR/access.json', 'HOME/access.yaml'),
    }),
    { appliesTo: ({ name }) => name === 'auth import' || name === 'run' },
  ),
)

const newPasswordWays = [
  way(
    'user add NAME:PASSWORD',
    (it) => ({ env: asAdmin, rewrite: replacing(/^(u:p|new)$/, `$&:${it.password}`) }),
    { appliesTo: hasText('user add') },
  ),
  way(
    'user add NAME:PASSWORD and --new-user-password',
    (it) => ({
      env: asAdmin,
      flags: ['--new-user-password', it.password],
      rewrite: replacing(/^new$/, `whole-name:${it.password}`),
    }),
    { appliesTo: hasText('user add new') },
  ),
  ...[mark, `${mark}2`].map((repeated) =>
    way(
      `a new password on standard input, ${repeated === mark ? 'twice' : 'mistyped'}`,
      () => ({ env: asAdmin, stdin: `${mark}\n${repeated}\n` }),
      { appliesTo: ({ line }) => /^user (add new|passwd)/.test(line) },
    ),
  ),
]

const isServer = { appliesTo: ({ name }: CommandCase) => name === 'server' }

const serverWays = [
  ...['ETCD_DISCOVERY_PASSWORD', 'ETCD_ROOT_PASSWORD'].map((name) =>
    way(name, (it) => ({ env: { [name]: it.password } }), isServer),
  ),
  way(
    '--discovery-password and its variable',
    (it) => ({
      flags: ['--discovery-password', it.password],
      env: { ETCD_DISCOVERY_PASSWORD: it.password },
    }),
    isServer,
  ),
  ...['SECRET', '"SECRET', '[SECRET]', '*SECRET'].map((value) =>
    way(
      `a server's configuration with password: ${value}`,
      (it) => ({
        flags: ['--config-file=HOME/etcd.yaml'],
        files: {
          'etcd.yaml': [
            'data-dir: HOME/data',
            ...serverUrlFlags.map((flag) => flag.slice(2).replace(/=(.*)/, ': "$1"')),
            'discovery-config:\n  client:\n    auth:',
            `      password: ${value.replace('SECRET', it.password)}`,
          ].join('\n'),
        },
      }),
      isServer,
    ),
  ),
]

const usesS3 = { appliesTo: hasText('s3://') }
const awsKeys = { AWS_ACCESS_KEY_ID: 'key', AWS_SECRET_ACCESS_KEY: 'unmarked' }

const withAwsFile = (text: string): Given => ({
  env: { ...asAdmin, AWS_ACCESS_KEY_ID: '', AWS_ENDPOINT_URL: '' },
  files: { '.aws/config': `[default]\n${text}\n` },
})

const s3Ways = [
  ...withSeparators(
    way(
      'AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN',
      (it) => ({
        env: { ...asAdmin, AWS_SECRET_ACCESS_KEY: it.password, AWS_SESSION_TOKEN: it.password },
      }),
      usesS3,
    ),
    textSeparators,
  ),
  ...[
    'aws_access_key_id = key\naws_secret_access_key = SECRET\naws_session_token = SECRET',
    'aws_access_key_id = key\naws_secret_access_key = SECRET # SECRET',
    'aws_access_key_id = key\n  aws_secret_access_key = SECRET',
    'aws_access_key_id = key\naws_secret_access_key SECRET',
    'credential_process = echo SECRET',
    `credential_process = sh -c 'echo SECRET; false'`,
    `credential_process = echo '{"Version":1,"AccessKeyId":"key","SecretAccessKey":"SECRET"}'`,
  ].map((text) =>
    way(
      `a profile with ${JSON.stringify(text)}`,
      (it) =>
        withAwsFile(
          `endpoint_url = http://${it.s3Address}\n${text.replaceAll('SECRET', it.password)}`,
        ),
      usesS3,
    ),
  ),
  ...withSeparators(
    way('user info in --s3-endpoint', (it) => ({
      env: asAdmin,
      flags: ['--s3-endpoint', urlWith(it.password, it.s3Address)],
    })),
    ['/'],
  ),
  way('user info in the S3 endpoint of a context', (it) =>
    inContext(
      it.address,
      [
        `user: ${asAdmin.ETCDCTL_USER}`,
        `s3Endpoint: ${urlWith(it.password, it.s3Address)}`,
        'backup: s3://bucket/backup',
      ].join('\n'),
    ),
  ),
  ...withSeparators(
    way(
      'user info in AWS_ENDPOINT_URL',
      (it) => ({ env: { ...asAdmin, AWS_ENDPOINT_URL: urlWith(it.password, it.s3Address) } }),
      usesS3,
    ),
    ['/', '\n'],
  ),
  ...withSeparators(
    way(
      'user info in an S3 URL',
      (it) => ({ env: asAdmin, rewrite: replacing('s3://', `s3://key:${it.password}@`) }),
      usesS3,
    ),
    ['/', '@'],
  ),
  ...withSeparators(
    way(
      'user info in HTTPS_PROXY',
      (it) => ({
        env: {
          ...asAdmin,
          AWS_ENDPOINT_URL: `https://${it.s3Address}`,
          HTTPS_PROXY: urlWith(it.password, it.s3Address),
        },
      }),
      usesS3,
    ),
    ['/', '%', '\n'],
  ),
]

/**
 * Returns a way for each flag whose name says that it takes a secret or an endpoint. The URLs of a
 * member are left out, because they are data, which the user has asked to store as written.
 */
function declaredFlagWays(commands: readonly CommandCase[]): Way[] {
  const flags = [...new Set(commands.flatMap(({ valueFlags }) => valueFlags))]
  const flagWays = (pattern: RegExp, format: (scene: Scene) => string): Way[] =>
    flags
      .filter((flag) => pattern.test(flag))
      .map((flag) =>
        way(`--${flag}`, (it) => ({ env: asAdmin, flags: [`--${flag}=${format(it)}`] }), {
          appliesTo: hasFlag(flag),
        }),
      )
  return [
    ...flagWays(/password$|secret/, (it) => it.password),
    ...flagWays(/-user$/, (it) => `root:${it.password}`),
    ...flagWays(/^(from|to|backup)$|-endpoints$/, (it) => urlWith(it.password, it.otherAddress)),
  ]
}

export const listWays = (commands: readonly CommandCase[]): Way[] => [
  ...passwordWays,
  ...tokenWays,
  ...contextWays,
  ...endpointWays,
  ...secondClusterWays,
  ...accessFileWays,
  ...newPasswordWays,
  ...serverWays,
  ...s3Ways,
  ...declaredFlagWays(commands),
  ...proxyWays,
]

/** The variables with which every run begins. */
export const baseEnv = ({ s3Address }: Scene): Record<string, string> => ({
  ...awsKeys,
  AWS_ENDPOINT_URL: `http://${s3Address}`,
  AWS_EC2_METADATA_DISABLED: 'true',
  BOTO_CONFIG: 'HOME/.boto',
})
