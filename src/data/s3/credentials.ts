// This module declares the credentials for S3, and converts them from and to the AWS SDK's form.
import { Secret } from '../../platform/secret.js'

export interface Credentials {
  readonly accessKeyId: string
  readonly secretAccessKey: Secret
  readonly sessionToken?: Secret
  readonly expiration?: Date
}

/** The form in which the SDK's providers return credentials, and in which its clients take them. */
export interface PlainCredentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string
  readonly expiration?: Date
}

type Input = Pick<PlainCredentials, 'accessKeyId' | 'secretAccessKey'> & {
  readonly sessionToken?: string | undefined
  readonly expiration?: Date | undefined
}

export const createCredentials = (input: Input): Credentials => ({
  accessKeyId: input.accessKeyId,
  secretAccessKey: new Secret(input.secretAccessKey),
  ...(input.sessionToken && { sessionToken: new Secret(input.sessionToken) }),
  ...(input.expiration && { expiration: input.expiration }),
})

export const revealCredentials = (credentials: Credentials): PlainCredentials => ({
  accessKeyId: credentials.accessKeyId,
  secretAccessKey: credentials.secretAccessKey.reveal(),
  ...(credentials.sessionToken && { sessionToken: credentials.sessionToken.reveal() }),
  ...(credentials.expiration && { expiration: credentials.expiration }),
})
