// This table lists the kinds of load that slow a cluster down without changing keys. `assessLoad`
// finds them in the members' metrics, which do not say who the clients are.
import { atStep, warning } from './diagnosis-entry.js'

const figures = '(warning threshold: {limit}; busiest member: {member})'

export const loadDiagnoses = atStep('load', {
  manyLogins: warning(
    `clients log in {rate} times per second ${figures}`,
    'make them keep their connection and token, or use client certificates; every login computes ' +
      'a slow password hash',
  ),
  manyLeaseGrants: warning(
    `clients are granted {rate} leases per second ${figures}`,
    'make each client keep one lease alive, or share a lease among keys that expire together; ' +
      'every grant and every expiry is written to disk',
  ),
  manyKeepAlives: warning(
    `clients renew leases {rate} times per second ${figures}`,
    'make them use fewer leases or longer TTLs, and renew after a third of the TTL',
  ),
  manyWatchRequests: warning(
    `clients create or cancel {rate} watches per second ${figures}`,
    'make them keep their watches open, and wait before they retry one that failed',
  ),
  manyReads: warning(
    `clients send {rate} {method} requests per second ${figures}`,
    'make clients read once and then watch, instead of polling',
  ),
  manyMaintenanceCalls: warning(
    `clients call the maintenance method {method} {rate} times per second ${figures}`,
    'run the job that makes these calls less often; each call processes the whole database',
  ),
  manyCalls: warning(
    `clients call {method} {rate} times per second ${figures}`,
    'find the client that makes this call in a loop, and make it wait or cache the result',
  ),
  ineffectiveWrites: warning(
    'clients send {rate} write requests per second that change no key ' +
      '(transactions, puts and deletes; warning threshold: {limit})',
    'make clients watch the key, instead of polling or retrying a failed comparison',
  ),
  largeReads: warning(
    'member {member} sends about {mb} MB per second for large reads ({rate} per second, ' +
      '{kb} kB on average)',
    "make clients read a prefix once and then watch it, or read fewer keys; the member's log " +
      'names the keys of slow reads; to list the large prefixes: {tsctl} du --depth 2',
  ),
  watchFanOut: warning(
    'member {member} sends about {mb} MB per second to watchers, {count} events for each write',
    'make clients watch only the keys that they need, or write these keys less often',
  ),
  slowRequests: warning(
    'member {member} was slow to execute {count} requests in {duration}',
    'search the member\'s log for "took too long" to find the keys; ' +
      'a prefix read scans every key under the prefix, even with a limit',
  ),
  longApply: warning(
    'member {member} took more than {ms} ms to apply one {method} request, and other requests ' +
      'waited for it',
    'find the request in its log, in the lines with "took too long"; put fewer keys on one ' +
      'lease, and delete large ranges in parts',
  ),
  writeStalled: warning(
    'one of {count} test writes took {ms} ms (warning threshold: {limit} ms)',
    'look for a request that holds up all others, such as the expiry of a lease with many ' +
      'keys, a large deletion or a defragmentation: {tsctl} top',
  ),
  failedProposals: warning(
    '{proposals} of member {member} failed or timed out',
    'look for an election, a slow disk or a long request when they failed; ' +
      'a write also counts as failed if its client stops waiting',
  ),
  leaseLeak: warning(
    'there are at least {count} leases, and their number keeps rising by {rate} per second',
    'make clients revoke the leases that they no longer use, or use shorter TTLs; every lease ' +
      'takes memory and space in the database',
  ),
  stalledSnapshot: warning(
    'a client has opened a snapshot of member {member} and read nothing for at least ' +
      '{duration}, so compactions free no space there',
    'stop that client, such as a hung backup job, or restart the member; ' +
      'do not defragment first: that would block all requests until the snapshot download ends',
  ),
  growthNotFreed: warning(
    'the database of member {member} grows by {kb} kB per second in spite of compactions, ' +
      'and reaches its quota in about {duration}',
    'cancel any snapshot that has stalled, or find out which keys grow: {tsctl} top',
  ),
})
