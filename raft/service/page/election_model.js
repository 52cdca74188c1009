// How long an election should take if timeouts decide: the same model as bench/election/model.py,
// which explains it. All times in ms.

// From a candidate's timeout until a voter has its request, and until the others have the new leader's
// first heartbeat. `bench/run election` measures both; these are typical for a fast machine.
const VOTE_MS = 0.8;
const HEARTBEAT_MS = 1.5;

export function firstTimeout(low, high, eligible) {
  return low + (high - low) / (eligible + 1);
}

function combinations(n, k) {
  let result = 1;
  for (let i = 1; i <= k; i++) result = result * (n - k + i) / i;
  return result;
}

export function splitProbability(low, high, servers, alive, voteTime) {
  if (high <= low) return voteTime > 0 ? 1 : 0;
  const share = Math.min(voteTime / (high - low), 1);
  const candidates = alive - Math.floor(servers / 2) + 1;
  let sum = 0;
  for (let k = candidates - 1; k <= alive; k++) {
    sum += combinations(alive, k) * share ** k * (1 - share) ** (alive - k);
  }
  return sum;
}

export function meanWithSplits(low, high, eligible, timeoutToHeartbeat, heartbeat, probability) {
  if (probability >= 1) return Infinity;
  const first = firstTimeout(low, high, eligible);
  return first + timeoutToHeartbeat - heartbeat / 2 + probability / (1 - probability) * first;
}

// The mean time without a leader in a cluster of this size; undefined if no majority survives.
export function expectedMean({ shortest, longest, heartbeat, adaptive }, servers) {
  const alive = servers - 1;
  if (alive <= servers / 2) return undefined;
  if (adaptive) return shortest + HEARTBEAT_MS - heartbeat / 2;  // the first in line stands alone
  const split = splitProbability(shortest, longest, servers, alive, VOTE_MS);
  return meanWithSplits(shortest, longest, alive, HEARTBEAT_MS, heartbeat, split);
}
