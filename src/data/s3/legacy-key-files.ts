// This module reads the key files of older AWS tools, which botocore consults after the profile.
import { planKeys } from './credential-plan.js'
import { splitSections } from './ini-sections.js'
import { expandHome, type ProfileDeps, readOptionalFile } from './profile.js'

/** Returns the keys in AWS_CREDENTIAL_FILE of the EC2 tools, or else in boto's configuration. */
export async function planLegacyKeys({ env, files }: ProfileDeps) {
  const keysIn = (file: string, text: string, names: { id: string; secret: string }) => {
    const fieldValue = (name: string) =>
      new RegExp(`^[ \\t]*${name}[ \\t]*[=:][ \\t]*(\\S+)`, 'im').exec(text)?.[1]
    const fields = {
      aws_access_key_id: fieldValue(names.id),
      aws_secret_access_key: fieldValue(names.secret),
    }
    return planKeys(fields, `${file} has an access key ID but no secret access key`)
  }
  const ec2File = env.AWS_CREDENTIAL_FILE
  if (ec2File) {
    const text = await readOptionalFile(expandHome(ec2File, env), files)
    const plan = keysIn(ec2File, text, { id: 'AWSAccessKeyId', secret: 'AWSSecretKey' })
    if (plan !== undefined) return plan
  }
  for (const file of env.BOTO_CONFIG ? [env.BOTO_CONFIG] : ['/etc/boto.cfg', '~/.boto']) {
    // botocore skips a file that it may not read, such as an administrator's /etc/boto.cfg.
    const text = await readOptionalFile(expandHome(file, env), files).catch(() => '')
    const sections = splitSections(text, { isConfigFile: false })
    const { body = '' } = sections.find(({ heading }) => heading === 'Credentials') ?? {}
    const plan = keysIn(file, body, { id: 'aws_access_key_id', secret: 'aws_secret_access_key' })
    if (plan !== undefined) return plan
  }
  return undefined
}
