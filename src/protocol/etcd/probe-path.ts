// This module names the call with which a client that has several endpoints finds one that leads
// to a server.

/** A member responds to this call from memory, even without a leader. Its request is empty. */
export const probePath = '/etcdserverpb.Cluster/MemberList'
