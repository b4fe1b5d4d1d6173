// Passwords with the hashes that other implementations of bcrypt have computed.

/** These vectors are published with crypt_blowfish and jBCrypt. */
export const publishedVectors = [
  ['U*U', '$2a$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW'],
  ['U*U*', '$2a$05$CCCCCCCCCCCCCCCCCCCCC.VGOzA784oUp/Z0DY336zx7pLYAy0lwK'],
  ['U*U*U', '$2a$05$XXXXXXXXXXXXXXXXXXXXXOAcXxm9kjPGEMsLznoKqmqw7tc8WCx4a'],
  ['', '$2a$05$CCCCCCCCCCCCCCCCCCCCC.7uG0VCzI2bS7j6ymqJi9CdcdxiRTWNy'],
  ['abc', '$2a$06$If6bvum7DFjUnE9p2uDeDu0YHzrHM6tf.iqN8.yx.jNN1ILEf7h0i'],
  ['abcdefghijklmnopqrstuvwxyz', '$2a$08$aTsUwsyowQuzRrDqFflhgekJ8d9/7Z3GV3UcgvzQW3J5zMyrTvlz.'],
  ['', '$2a$10$k1wbIrmNyFAPwPVPSVa/zecw2BCEnBwVS2GbrmgzxFUOqW9dk4TCW'],
]

const longPassword = 'long'.repeat(18)

/** These hashes come from databases of etcd 3.4.23 running with --bcrypt-cost=5. */
export const etcdVectors = [
  [
    'two-byte characters',
    'pässwörd',
    '$2a$05$n0stZA2LEM9R1uZKxTlJQOwqB.x3LtfQTH47PshRQTm8FKoU4UWjO',
  ],
  ['72 bytes', longPassword, '$2a$05$sgFumMsQhUQ7f5m2gjHK.eBvgpxawzHSZ.bpEwf8oVx2TIR1ESti6'],
  [
    'more than 72 bytes',
    `${longPassword}er`,
    '$2a$05$Wb/mfM2V8r0yJYNuQxEA2OK5Ziex5MrWZL04xNpKQpwxb2KzzT6t.',
  ],
]
