// This module reads the key files of older AWS tools, which botocore consults after the profile.
import { planKeys } from './credential-plan.js'
import { expandPath } from './expand-path.js'
import { splitSections } from './ini-sections.js'
import { type Env, type ProfileDeps, readOptionalFile } from './profile.js'

/** Returns the keys in AWS_CREDENTIAL_FILE of the EC2 tools, or else in boto's configuration. */
export async function planLegacyKeys(deps: ProfileDeps): Promise<ReturnType<typeof planKeys>> {
  const { env, files } = deps
  const read = async (file: string) => readOptionalFile(await expandPath(file, deps), files)
  const keysIn = (file: string, fields: Env | undefined) =>
    planKeys(fields, `${file} has an access key ID but no secret access key`)
  const ec2File = env.AWS_CREDENTIAL_FILE
  if (ec2File) {
    const text = await read(ec2File)
    const fieldValue = (name: string) =>
      new RegExp(`^[ \\t]*${name}[ \\t]*[=:][ \\t]*(\\S+)`, 'im').exec(text)?.[1]
    const plan = keysIn(ec2File, {
      aws_access_key_id: fieldValue('AWSAccessKeyId'),
      aws_secret_access_key: fieldValue('AWSSecretKey'),
    })
    if (plan !== undefined) return plan
  }
  for (const file of env.BOTO_CONFIG ? [env.BOTO_CONFIG] : ['/etc/boto.cfg', '~/.boto']) {
    // botocore skips a file that it may not read, such as an administrator's /etc/boto.cfg.
    const sections = splitSections(await read(file).catch(() => ''), { isConfigFile: false })
    const { fields } = sections.find(({ heading }) => heading === 'Credentials') ?? {}
    const { aws_access_key_id, aws_secret_access_key } = fields ?? {}
    const plan = keysIn(file, { aws_access_key_id, aws_secret_access_key })
    if (plan !== undefined) return plan
  }
  return undefined
}
