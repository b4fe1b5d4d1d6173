// This module defines the size of a quorum, for the Raft core and for the code that predicts it.

/** Returns the smallest count that is more than half of the voters. */
export const quorumSize = (voterCount: number): number => Math.floor(voterCount / 2) + 1
