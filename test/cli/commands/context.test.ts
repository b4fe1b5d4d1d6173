// Tests the `context` commands, and that none of them prints a password.

import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { titleWithoutSecrets } from '../../../src/cli/command-line/arguments/secret-arguments.js'
import { FileClaim } from '../../../src/data/claim/file-claim.js'
import { systemFiles } from '../../../src/platform/files/files.js'
import { connectOptionsFor, withContexts } from '../../support/cli/with-contexts.js'
import { skippingClock } from '../../support/clocks/skipping-clock.js'
import { isWindows, usePlatform } from '../../support/programs/other-systems.js'

const splitArgs = (line: string): string[] => line.split(' ')

test('set, use, list, show and remove manage the stored contexts', async () => {
  using contexts = await withContexts()
  const outputOf = async (line: string, env = {}): Promise<string> => {
    const { code, stdout, stderr } = await contexts.run(splitArgs(line), { env })
    return `${code} ${stdout}${stderr}`
  }
  const prod =
    '--endpoints https://p:1,https://p:2 --user root:secret --dial-timeout 3s --read-only'
  expect(await outputOf(`context set prod ${prod}`)).toBe('0 context prod saved\n')
  const env = { ETCDCTL_ENDPOINTS: 'd:1', ETCDCTL_USER: 'ann', ETCDCTL_API: '3' }
  expect(await outputOf('context set dev', env)).toBe('0 context dev saved\n')
  expect(await outputOf('context use dev')).toBe('0 context dev is in use\n')
  expect(await outputOf('context list')).toBe('0 prod\ndev\n')
  expect(await outputOf('context list -w csv')).toBe(
    '0 name,current,endpoints,user,readOnly,protect\n' +
      '"prod",false,"https://p:1, https://p:2","root",true,""\n' +
      '"dev",true,"d:1","ann",false,""\n',
  )
  expect(await outputOf('context show prod')).toBe(
    '0 name: prod\nendpoints: [https://p:1,https://p:2]\ndial-timeout: 3s\nuser: root\npassword: ***\nread-only: true\n',
  )
  expect(await outputOf('context show')).toBe('0 name: dev\nendpoints: [d:1]\nuser: ann\n')
  expect(await outputOf('context remove dev')).toBe('0 context dev removed\n')
  expect(await outputOf('context list')).toBe('0 prod\n')
  expect(await connectOptionsFor(contexts)).toMatchObject({ endpoints: ['127.0.0.1:2379'] })
  expect(await outputOf('context use --none')).toBe('0 no context is in use\n')
})

test.each([
  ['context set', 128, 'specify exactly one context name'],
  [
    'context set a',
    128,
    'the context a needs endpoints: pass --endpoints, or set ETCDCTL_ENDPOINTS',
  ],
  ['context set 1800 --endpoints a:1', 128, '"1800" is not a valid context name'],
  ['context set a/b --endpoints a:1', 128, '"a/b" is not a valid context name'],
  ['context use b', 1, 'no context b in FILE; available contexts: x'],
  ['context remove b', 1, 'no context b in FILE'],
  ['context show', 1, 'no context is in use; specify a context name'],
  ['context set x', 128, 'nothing to change'],
  ['context import helm', 128, 'only kubeadm is supported'],
])('rejects %s and leaves the file unchanged', async (line, code, message) => {
  using contexts = await withContexts('contexts: { x: { endpoints: x:1 } }\n')
  const result = await contexts.run(splitArgs(line))
  expect(result.stderr).toContain(`Error: ${message.replace('FILE', contexts.file)}`)
  expect(result.code).toBe(code)
  expect(contexts.text()).toBe('contexts: { x: { endpoints: x:1 } }\n')
})

test('context list aligns names of wide characters on a terminal', async () => {
  using contexts = await withContexts(
    'contexts: { 東京一: { endpoints: a:1 }, dev: { endpoints: b:1 } }\n',
  )
  const { stdout } = await contexts.run(['context', 'list'], {
    terminal: { columns: 80 },
    env: { NO_COLOR: '1' },
  })
  expect(String(stdout)).toBe('NAME    ENDPOINTS\n東京一  a:1\ndev     b:1\n')
})

test('context use warns on a terminal if an environment variable overrides the context', async () => {
  using contexts = await withContexts('contexts: { a: { endpoints: a:1 } }\n')
  const environment = { terminal: { columns: 200 }, env: { ETCDCTL_ENDPOINTS: 'b:1' } }
  const { stderr } = await contexts.run(splitArgs('context use a'), environment)
  expect(stderr).toBe(
    'Warning: ETCDCTL_ENDPOINTS=b:1 overrides the default context a in this shell; ' +
      'to use a, unset ETCDCTL_ENDPOINTS\n',
  )
})

test('changing the user of a context discards the previous credentials', async () => {
  using contexts = await withContexts()
  await contexts.run(splitArgs('context set a --endpoints a:1 --user ann:secret'))
  await contexts.run(splitArgs('context set a --user eve'))
  expect(contexts.text()).not.toContain('secret')
  await contexts.run([...splitArgs('context set a --password-command'), 'echo of-eve'])
  expect((await connectOptionsFor(contexts, ['--context=a'])).user).toEqual({
    name: 'eve',
    password: 'of-eve',
    refreshPassword: expect.any(Function),
  })
  await contexts.run(splitArgs('context set a --auth-jwt-token t'))
  expect(contexts.text()).not.toContain('eve')
})

test('file and socket paths are stored as absolute paths', async () => {
  using contexts = await withContexts()
  await contexts.run(splitArgs('context set a --endpoints unix:etcd.sock --cacert ca.crt'))
  const { endpoints, tls } = await connectOptionsFor(contexts, ['--context=a'])
  expect(endpoints).toEqual([`unix://${path.resolve('etcd.sock')}`])
  expect(tls?.cacert).toBe(path.resolve('ca.crt'))
})

describe('a password command', () => {
  const file = (command: string): string =>
    `current: a\ncontexts:\n  a: { endpoints: a:1, user: u, passwordCommand: ${command} }\n`

  test.each([
    [isWindows ? 'echo pw&echo more' : "printf 'pw\\r\\nmore'", { name: 'u', password: 'pw' }],
    [isWindows ? 'echo p w' : 'echo "p w"', { name: 'u', password: 'p w' }],
  ])('%s supplies its first output line as the password', async (command, user) => {
    using contexts = await withContexts(file(JSON.stringify(command)))
    const options = await connectOptionsFor(contexts)
    expect(options.user).toMatchObject(user)
    expect(await options.user?.refreshPassword?.()).toEqual(user.password)
  })

  test.for([
    ['exit 3', 'failed with exit code 3'],
    ['exit 0', 'printed nothing'],
    ['kill -9 $$', 'failed with SIGKILL'],
  ] as const)('%s is reported as a failure', async ([command, reason], { skip }) => {
    skip(isWindows && command.startsWith('kill'), 'Windows has no signals')
    using contexts = await withContexts(file(command))
    const error = `Error: the passwordCommand of the context a ${reason}`
    expect(await connectOptionsFor(contexts)).toEqual({ error })
  })

  test('is not run if the password is given or no connection is made', async () => {
    using contexts = await withContexts(file('exit 3'))
    expect((await connectOptionsFor(contexts, ['--password=x'])).user).toEqual({
      name: 'u',
      password: 'x',
    })
    expect((await contexts.run(splitArgs('context show --effective'))).code).toBe(0)
  })
})

test('no output contains a password or a password command', async () => {
  using contexts = await withContexts(`current: a
contexts:
  a: { endpoints: a:1, user: "u:SECRET", passwordCommand: echo SECRET }
  b: { endpoints: a:1, authJwtToken: SECRET }
`)
  const lines = ['list', 'list -w json', 'list -w jsonl', 'list -w table']
  const shows = ['show', 'show b', 'show -w yaml', 'show --effective', 'show --effective --debug']
  for (const line of [...lines, ...shows, 'show --effective --context b']) {
    const { stdout, stderr } = await contexts.run(splitArgs(`context ${line}`))
    expect(`${stdout}${stderr}`, line).not.toContain('SECRET')
  }
  expect(titleWithoutSecrets(splitArgs('context set a --password SECRET'))).not.toContain('SECRET')
  expect(titleWithoutSecrets(['context', 'set', 'a', '--password-command=echo SECRET'])).not.toBe(
    undefined,
  )
})

describe('import kubeadm', () => {
  const manifest = (folder: string): string => `apiVersion: v1
kind: Pod
metadata: { name: etcd, namespace: kube-system }
spec:
  containers:
  - command:
    - etcd
    - --advertise-client-urls=https://10.0.0.5:2379
    - --cert-file=/etc/kubernetes/pki/etcd/server.crt
    - --key-file=/etc/kubernetes/pki/etcd/server.key
    - --listen-client-urls=https://127.0.0.1:2379,https://10.0.0.5:2379
    - --trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt
    name: etcd
    volumeMounts:
    - { mountPath: /var/lib/etcd, name: etcd-data }
    - { mountPath: /etc/kubernetes/pki/etcd, name: etcd-certs }
  volumes:
  - hostPath: { path: ${folder}/pki/etcd, type: DirectoryOrCreate }
    name: etcd-certs
  - hostPath: { path: /var/lib/etcd, type: DirectoryOrCreate }
    name: etcd-data
`

  describe('with --config-file, as on RKE2', () => {
    const tls = '/var/lib/rancher/rke2/server/tls/etcd'
    const config = `advertise-client-urls: https://10.0.0.5:2379
listen-client-urls: https://10.0.0.5:2379,https://127.0.0.1:12379
client-transport-security:
  cert-file: ${tls}/server-client.crt
  client-cert-auth: true
  key-file: ${tls}/server-client.key
  trusted-ca-file: ${tls}/server-ca.crt
peer-transport-security:
  trusted-ca-file: ${tls}/peer-ca.crt
`
    async function importPod(args: string, configText: string | undefined) {
      using contexts = await withContexts()
      const { folder } = contexts
      const pod = `spec:
  containers:
  - command: [etcd]
    args: [${args}]
    volumeMounts: [{ mountPath: /db, name: dir0 }]
  volumes: [{ hostPath: { path: ${folder} }, name: dir0 }]
`
      await writeFile(path.join(folder, 'etcd.yaml'), pod)
      if (configText !== undefined) await writeFile(path.join(folder, 'config'), configText)
      const result = await contexts.run(['context', 'import', 'kubeadm', folder])
      return { ...result, options: await connectOptionsFor(contexts, ['--context=kubernetes']) }
    }

    test.each([
      '--config-file=/db/config',
      '--config-file, /db/config, --listen-client-urls=http://ignored:1',
    ])('reads the file of [%s]', async (args) => {
      const [cacert, cert, key] = ['server-ca.crt', 'server-client.crt', 'server-client.key'].map(
        (name) => path.resolve(tls, name),
      )
      expect((await importPod(args, config)).options).toMatchObject({
        endpoints: ['https://127.0.0.1:12379'],
        tls: { cacert, cert, key },
      })
    })

    test.each([
      [undefined, /config, the --config-file of etcd in .*, cannot be read: no such file/],
      ['a: [', /cannot be read/],
      ['name: a', /has no client URLs/],
    ])('saves nothing if the file is %j', async (text, message) => {
      const { code, stderr, options } = await importPod('--config-file=/db/config', text)
      expect(code).toBe(1)
      expect(stderr).toMatch(message)
      expect(options.error).toContain('no context kubernetes')
    })
  })

  async function createControlPlane(folder: string, names: readonly string[]): Promise<void> {
    await mkdir(path.join(folder, 'pki/etcd'), { recursive: true })
    await mkdir(path.join(folder, 'manifests'))
    for (const name of names) await writeFile(path.join(folder, name), '')
  }
  const certAndKey = (name: string): string[] => [`pki/etcd/${name}.crt`, `pki/etcd/${name}.key`]

  test.each([
    ['the folder of certificates', 'pki/etcd', true, 'healthcheck-client'],
    ['without a manifest', 'pki/etcd', false, 'healthcheck-client'],
    ['the folder of kubeadm', '', true, 'healthcheck-client'],
    ['the manifest', 'manifests/etcd.yaml', true, 'healthcheck-client'],
    ['its folder', 'manifests', true, 'server'],
  ])('imports a context, given: %s', async (_what, relativePath, hasManifest, name) => {
    using contexts = await withContexts()
    const { folder } = contexts
    await createControlPlane(folder, [
      'pki/etcd/ca.crt',
      ...certAndKey('server'),
      ...certAndKey(name),
    ])
    if (hasManifest) await writeFile(path.join(folder, 'manifests/etcd.yaml'), manifest(folder))
    const result = await contexts.run([
      'context',
      'import',
      'kubeadm',
      path.join(folder, relativePath),
    ])
    expect(result).toMatchObject({ code: 0, stderr: '' })
    expect(await connectOptionsFor(contexts, ['--context=kubernetes'])).toMatchObject({
      endpoints: ['https://127.0.0.1:2379'],
      tls: {
        cacert: path.join(folder, 'pki/etcd/ca.crt'),
        cert: path.join(folder, `pki/etcd/${name}.crt`),
        key: path.join(folder, `pki/etcd/${name}.key`),
      },
      guards: [{ context: 'kubernetes', isReadOnly: false, protected: [{ prefix: '/registry/' }] }],
    })
  })

  test.each(['', 'pki/etcd', 'manifests/kube-apiserver.yaml'])(
    'finds an external etcd through the API server manifest, given /%s',
    async (relativePath) => {
      using contexts = await withContexts()
      const { folder } = contexts
      await createControlPlane(folder, ['pki/etcd/ca.crt', ...certAndKey('healthcheck-client')])
      const apiServer = `kind: Pod
spec:
  containers:
  - command:
    - kube-apiserver
    - --etcd-cafile=/etc/kubernetes/pki/etcd/ca.crt
    - --etcd-certfile=/etc/kubernetes/pki/apiserver-etcd-client.crt
    - --etcd-keyfile=/etc/kubernetes/pki/apiserver-etcd-client.key
    - --etcd-servers=https://10.0.0.11:2379,https://10.0.0.12:2379
    volumeMounts: [{ mountPath: /etc/kubernetes/pki, name: k8s-certs }]
  volumes: [{ hostPath: { path: '${folder}/pki' }, name: k8s-certs }]
`
      await writeFile(path.join(folder, 'manifests/kube-apiserver.yaml'), apiServer)
      const result = await contexts.run([
        'context',
        'import',
        'kubeadm',
        path.join(folder, relativePath),
      ])
      expect(result).toMatchObject({ code: 0, stderr: '' })
      expect(await connectOptionsFor(contexts, ['--context=kubernetes'])).toMatchObject({
        endpoints: ['https://10.0.0.11:2379', 'https://10.0.0.12:2379'],
        tls: {
          cacert: path.join(folder, 'pki/etcd/ca.crt'),
          cert: path.join(folder, 'pki/apiserver-etcd-client.crt'),
          key: path.join(folder, 'pki/apiserver-etcd-client.key'),
        },
      })
    },
  )

  test('adds to /registry/ and to the saved prefixes, and --unprotect removes any', async () => {
    using contexts = await withContexts()
    await createControlPlane(contexts.folder, ['pki/etcd/ca.crt', ...certAndKey('server')])
    const importWith = async (flag: string) => {
      await contexts.run(['context', 'import', 'kubeadm', contexts.folder, flag])
      return /protect: (.*)/.exec(contexts.text())?.[1]
    }
    expect(await importWith('--protect=/a/')).toBe('[/registry/, /a/]')
    expect(await importWith('--protect=/b/')).toBe('[/registry/, /a/, /b/]')
    expect(await importWith('--unprotect=/registry/')).toBe('[/a/, /b/]')
  })

  test('reports what it looked for if the folder has no kubeadm files', async () => {
    using contexts = await withContexts()
    const result = await contexts.run(['context', 'import', 'kubeadm', contexts.folder])
    expect(result.stderr).toContain('is this a kubeadm control plane node?')
    expect(result.code).toBe(1)
  })
})

const twoContexts =
  'current: a\ncontexts:\n  a:\n    endpoints: [a:1]\n  b:\n    endpoints: [b:1]\n'

test.each([
  [[], {}, 'a', undefined],
  [[], { TSCTL_CONTEXT: 'a', ETCDCTL_ENDPOINTS: 'c:1' }, 'a', undefined],
  [[], { TSCTL_CONTEXT: 'b', ETCDCTL_ENDPOINTS: 'c:1' }, 'b', 'TSCTL_CONTEXT=b'],
  [[], { ETCDCTL_ENDPOINTS: 'c:1' }, undefined, 'ETCDCTL_ENDPOINTS=c:1'],
  [[], { ETCDCTL_DISCOVERY_SRV: 'c' }, undefined, 'ETCDCTL_DISCOVERY_SRV=c'],
  [['--context=b'], {}, 'b', undefined],
  [['--context=a'], { TSCTL_CONTEXT: 'b' }, 'a', undefined],
  [['--context=b'], { ETCDCTL_ENDPOINTS: 'c:1' }, 'b', undefined],
  [['--endpoints=c:1'], {}, undefined, undefined],
])(
  'list %j with the variables %o marks %s, and warns of %s',
  async (flags, env, name, variable) => {
    using contexts = await withContexts(twoContexts)
    const options = { env, terminal: { columns: 200 } }
    const { stdout, stderr } = await contexts.run(['context', 'list', ...flags], options)
    expect(/(\w) +\w:1 {2}\(in use\)/.exec(`${stdout}`)?.[1]).toBe(name)
    expect(stderr).toMatch(variable ? `Warning: ${variable} overrides the default context a` : /^$/)
  },
)

test.each([
  ['[/b/, /a/]', '/a/1', '`tsctl context set p --unprotect=/a/` lifts the protection of /a/'],
  ['[/b/, "/c d/"]', '/c d/1', "`tsctl context set p '--unprotect=/c d/'` lifts"],
])('a refused deletion under one of %s suggests lifting only that one', async (list, key, hint) => {
  usePlatform('linux') // The expected commands are quoted for a POSIX shell.
  using contexts = await withContexts(
    `contexts:\n  p:\n    endpoints: [127.0.0.1:1]\n    protect: ${list}\n`,
  )
  const { code, stderr } = await contexts.run(['del', key, '--context=p'], {
    connection: 'real',
  })
  expect([code, stderr]).toEqual([7, expect.stringContaining(hint)])
})

test.each([
  [{ ETCDCTL_USER: 'root:pw' }, 'user: root\npassword: ***\n'],
  [{}, 'auth-jwt-token: ***\n'],
])('set saves the token of the environment only without a user: %j', async (user, saved) => {
  using contexts = await withContexts()
  const env = { ETCDCTL_ENDPOINTS: 'd:1', ETCDCTL_AUTH_JWT_TOKEN: 'token', ...user }
  await contexts.run(splitArgs('context set dev'), { env })
  const { stdout } = await contexts.run(splitArgs('context show dev'))
  expect(`${stdout}`).toBe(`name: dev\nendpoints: [d:1]\n${saved}`)
})

test('concurrent commands lose no context', async () => {
  using contexts = await withContexts()
  const names = [...'abcdef']
  const runs = await Promise.all(
    names.map((name) => contexts.run(splitArgs(`context set ${name} --endpoints d:1`))),
  )
  const { stdout } = await contexts.run(splitArgs('context list'))
  const savedNames = names.filter((_, index) => runs[index]?.code === 0)
  expect(savedNames.length).toBeGreaterThan(1)
  expect(`${stdout}`.trim().split('\n').sort()).toEqual(savedNames)
})

test('the lock file that a killed command of an earlier version has left blocks nothing', async () => {
  using contexts = await withContexts('contexts: {}\n')
  await writeFile(`${contexts.file}.lock`, '')
  const result = await contexts.run(splitArgs('context set a --endpoints d:1'))
  expect(result).toMatchObject({ code: 0, stderr: '' })
})

test('a command gives up if another keeps the file claimed', async () => {
  using contexts = await withContexts('contexts: {}\n')
  await using _claim = await FileClaim.acquire(contexts.file, { files: systemFiles })
  const clock = skippingClock()
  const result = await contexts.run(splitArgs('context set a --endpoints d:1'), { clock })
  expect(result).toMatchObject({ code: 1, stderr: expect.stringMatching(/is writing .*\.yaml/) })
  expect(contexts.text()).toBe('contexts: {}\n')
})
