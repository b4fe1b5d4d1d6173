// Configurations of AWS credentials, each with the access key that botocore 1.45.8 obtains for it
// from the mocks of credential-mocks.ts. `HOME` stands for a directory, and `MOCK` for their URL.
import { roleArn } from './credential-mocks.js'

export interface CredentialCase {
  readonly config?: string
  readonly credentials?: string
  readonly env?: Readonly<Record<string, string>>
  /** botocore's access key, or undefined if it had no credentials. */
  readonly botocore: string | undefined
}

const keys = (id: string): string => `aws_access_key_id = ${id}\naws_secret_access_key = s\n`
const sso = `sso_session = work\nsso_account_id = 123456789012\nsso_role_name = backup\n`
const ssoSession = '[sso-session work]\nsso_region = eu-west-1\nsso_start_url = MOCK/start\n'
const program = 'credential_process = cat HOME/key.json\n'
const printKey = `credential_process = printf '{"Version":1,"AccessKeyId":"%s","SecretAccessKey":"s"}'`
const role = (source: string): string => `role_arn = ${roleArn}\n${source}\n`
const variables = { AWS_ACCESS_KEY_ID: 'variable', AWS_SECRET_ACCESS_KEY: 's' }
const pod = { AWS_WEB_IDENTITY_TOKEN_FILE: 'HOME/token', AWS_ROLE_ARN: roleArn }
const container = {
  AWS_CONTAINER_CREDENTIALS_FULL_URI: 'MOCK/container',
  AWS_CONTAINER_AUTHORIZATION_TOKEN: 'container',
}
const instance = { AWS_EC2_METADATA_DISABLED: 'false' }
const prod = { AWS_PROFILE: 'prod' }

/** The files that the cases refer to, by their paths below `HOME`. */
export const homeFiles: Readonly<Record<string, string>> = {
  token: 'pod-token',
  'key.json': JSON.stringify({ Version: 1, AccessKeyId: 'process', SecretAccessKey: 's' }),
  boto: `[Boto]\ndebug = 0\n[Credentials]\n${keys('boto')}`,
  ec2: 'AWSAccessKeyId=ec2\nAWSSecretKey=s\n',
  // The name is the SHA-1 of the session's name.
  '.aws/sso/cache/e274eeff768c6396088ec6eb091f4bf4d47ab1e0.json': JSON.stringify({
    accessToken: 'login',
    expiresAt: '2099-01-01T00:00:00Z',
  }),
}

export const credentialCases: Readonly<Record<string, CredentialCase>> = {
  'variables before a web identity': { env: { ...variables, ...pod }, botocore: 'variable' },
  'a role before a web identity': {
    config: `[default]\n${role('source_profile = b')}[profile b]\n${keys('b')}`,
    env: pod,
    botocore: 'sts-b',
  },
  'a web identity before SSO': {
    config: `[default]\n${sso}${ssoSession}`,
    env: pod,
    botocore: 'sts-pod-token',
  },
  'a web identity before keys': {
    credentials: `[default]\n${keys('old')}`,
    env: pod,
    botocore: 'sts-pod-token',
  },
  'a web identity before a named profile': {
    config: `[profile prod]\n${program}`,
    env: { ...pod, ...prod },
    botocore: 'sts-pod-token',
  },
  'a web identity in a profile before its keys': {
    config: `[default]\n${role('web_identity_token_file = HOME/token')}${keys('old')}`,
    botocore: 'sts-pod-token',
  },
  'SSO before keys': {
    config: `[default]\n${sso}${ssoSession}`,
    credentials: `[default]\n${keys('old')}`,
    botocore: 'sso-login',
  },
  'SSO before a process': {
    config: `[default]\n${program}${sso}${ssoSession}`,
    botocore: 'sso-login',
  },
  'keys in the credentials file before a process': {
    config: `[default]\n${program}`,
    credentials: `[default]\n${keys('file')}`,
    botocore: 'file',
  },
  'a process before keys in the config file': {
    config: `[default]\n${keys('old')}${program}`,
    botocore: 'process',
  },
  'keys in the config file before older files': {
    config: `[default]\n${keys('config')}`,
    env: { AWS_CREDENTIAL_FILE: 'HOME/ec2' },
    botocore: 'config',
  },
  'the file of the EC2 tools before that of boto': {
    env: { AWS_CREDENTIAL_FILE: 'HOME/ec2', BOTO_CONFIG: 'HOME/boto' },
    botocore: 'ec2',
  },
  'the file of boto before a container': {
    env: { BOTO_CONFIG: 'HOME/boto', ...container },
    botocore: 'boto',
  },
  'a container before an instance': {
    env: { ...container, ...instance },
    botocore: 'metadata-container',
  },
  'an instance for an empty profile': {
    config: '[profile prod]\n',
    env: { ...prod, ...instance },
    botocore: 'metadata-v2',
  },
  'a source profile with SSO and old keys': {
    config: `[default]\n${role('source_profile = b')}[profile b]\n${sso}${keys('old')}${ssoSession}`,
    botocore: 'sts-sso-login',
  },
  'a chain of roles': {
    config: `[default]\n${role('source_profile = b')}[profile b]\n${role('credential_source = EcsContainer')}`,
    env: container,
    botocore: 'sts-sts-metadata-container',
  },
  'a role with its own keys': {
    config: `[default]\n${role('source_profile = default')}${keys('own')}`,
    botocore: 'sts-own',
  },
  'a loop of roles': {
    config: `[default]\n${role('source_profile = b')}[profile b]\n${role('source_profile = default')}`,
    env: instance,
    botocore: undefined,
  },
  'SSO without a login, beside old keys': {
    config: `[default]\n${sso}${keys('old')}${ssoSession}`.replaceAll('work', 'other'),
    botocore: undefined,
  },
  'SSO without a login': {
    config: `[default]\n${sso}${ssoSession}`.replaceAll('work', 'other'),
    env: instance,
    botocore: undefined,
  },
  '[profile prod] before a later [prod]': {
    config: `[profile prod]\n${keys('right')}[prod]\n${keys('wrong')}`,
    env: prod,
    botocore: 'right',
  },
  'the later of [profile default] and [default]': {
    config: `[profile default]\n${keys('first')}[default]\n${keys('last')}`,
    botocore: 'last',
  },
  'a [default] that [profile default] replaces': {
    config: `[default]\n${keys('first')}[profile default]\nregion = a\n`,
    botocore: undefined,
  },
  'an instance before keys in [prod]': {
    config: `[profile prod]\nregion = a\n[prod]\n${keys('bare')}`,
    env: { ...prod, ...instance },
    botocore: 'metadata-v2',
  },
  'fields with colons': {
    credentials: `[default]\n${keys('colon').replaceAll(' =', ':')}`,
    botocore: 'colon',
  },
  'a quoted name': {
    config: `[profile "my keys"]\n${keys('quoted')}`,
    env: { AWS_PROFILE: 'my keys' },
    botocore: 'quoted',
  },
  '[profile prod] in the credentials file': {
    credentials: `[profile prod]\n${keys('wrong')}`,
    env: { ...prod, ...instance },
    botocore: undefined,
  },
  'only [prod]': {
    config: `[prod]\n${keys('bare')}`,
    env: { ...prod, ...instance },
    botocore: undefined,
  },
  'keys only in [prod]': {
    config: `[profile prod]\nregion = a\n[prod]\n${keys('bare')}`,
    env: prod,
    botocore: undefined,
  },
  'only [prod], without keys': {
    config: '[prod]\nregion = a\n',
    env: { ...prod, ...container },
    botocore: undefined,
  },
  'variables with a missing profile': {
    env: { ...variables, ...prod },
    botocore: undefined,
  },
  'keys beside a role without a source': {
    config: `[default]\n${role('')}${keys('own')}`,
    botocore: undefined,
  },
  'keys beside incomplete SSO': {
    config: `[default]\nsso_account_id = 1\n${keys('own')}`,
    botocore: undefined,
  },
  'keys beside a web identity without a role': {
    config: `[default]\n${keys('own')}`,
    env: { AWS_WEB_IDENTITY_TOKEN_FILE: 'HOME/token' },
    botocore: undefined,
  },
  'a key and its secret in different files': {
    config: '[default]\naws_secret_access_key = s\n',
    credentials: '[default]\naws_access_key_id = split\n',
    botocore: undefined,
  },
  'a variable in the path of the credentials file, before an instance': {
    credentials: `[default]\n${keys('file')}`,
    env: { ...instance, DIR: 'HOME', AWS_SHARED_CREDENTIALS_FILE: '$DIR/credentials' },
    botocore: 'file',
  },
  'a variable and ~ in the path of the config file': {
    config: `[default]\n${keys('file')}`,
    env: { ...instance, NAME: 'config', AWS_CONFIG_FILE: `~/\${NAME}` },
    botocore: 'file',
  },
  'a process with & and $ in an argument': {
    config: `[default]\n${printKey} a&b$c`,
    botocore: 'a&b$c',
  },
  'a process with ; and # in an argument': {
    config: `[default]\n${printKey} "a ;b #c"`,
    botocore: 'a ;b #c',
  },
  'a process on several lines': {
    config: `[default]\n${printKey}\n# a comment\n\n  joined\nregion = eu-west-1`,
    botocore: 'joined',
  },
  'a process that needs a shell': {
    config: '[default]\ncredential_process = cat ~/key.json | cat',
    botocore: undefined,
  },
  'a process that starts a shell': {
    config: `[default]\ncredential_process = sh -c 'cat ~/key.json | cat'`,
    botocore: 'process',
  },
  'a process that needs a shell, beside old keys': {
    config: `[default]\n${keys('old')}credential_process = cat ~/key.json ; a comment`,
    botocore: undefined,
  },
  'a role whose process needs a shell, beside old keys': {
    config: `[default]\n${role('source_profile = b')}[profile b]\n${keys('old')}credential_process = cat ~/key.json`,
    botocore: undefined,
  },
  'a failing process beside old keys': {
    config: `[default]\n${keys('old')}credential_process = false`,
    botocore: undefined,
  },
  'a key without its secret, beside a process': {
    config: `[default]\n${program}`,
    credentials: '[default]\naws_access_key_id = half\n',
    botocore: undefined,
  },
  'a web identity without its token, beside old keys': {
    credentials: `[default]\n${keys('old')}`,
    env: { ...pod, AWS_WEB_IDENTITY_TOKEN_FILE: 'HOME/none' },
    botocore: undefined,
  },
  'a secret that is indented too far': {
    credentials: '[default]\naws_access_key_id = own\n  aws_secret_access_key = s\n',
    botocore: undefined,
  },
  'keys in [DEFAULT], before an instance': {
    credentials: `[prod]\n[DEFAULT]\n${keys('shared')}`,
    env: { ...instance, ...prod },
    botocore: 'shared',
  },
  'own keys before those in [DEFAULT]': {
    credentials: `[default]\n${keys('own')}[DEFAULT]\n${keys('shared')}`,
    botocore: 'own',
  },
  'SSO with fields in [DEFAULT]': {
    config: `[DEFAULT]\n${sso}[default]\n${ssoSession}`,
    botocore: 'sso-login',
  },
}
