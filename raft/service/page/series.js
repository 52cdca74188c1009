// The times without a leader, in groups that can be compared.
import { newestFirst } from './model.js';

// Why the others noticed: this decides how long a failover takes. Real servers know only what is `told`.
export const GROUPS = [
  { id: 'killed', title: 'Leader killed', told: 'Leader ended', causes: ['kill'], isAlwaysShown: true },
  { id: 'silent', title: 'Leader silent', causes: ['silence', 'pause'], isAlwaysShown: true },
  { id: 'cut', title: 'Leader cut off', told: 'Contact lost', causes: ['cut'] },
  { id: 'handover', title: 'Handed over', causes: ['stop', 'transfer'] },
  { id: 'other', title: 'Other causes', causes: ['other'] },
];

const RANGES_MAX = 4;

export function rangeOf({ shortest, longest }) {
  return `${Math.round(shortest)}-${Math.round(longest)}`;
}

// The current range of timeouts, and then the latest others with which a leader was lost.
export function rangesOf(cluster) {
  const ranges = new Set([rangeOf(cluster.timing)]);
  for (const { timeouts, elapsed } of newestFirst(cluster.gaps)) {
    if (timeouts && elapsed !== undefined && ranges.size < RANGES_MAX) ranges.add(timeouts);
  }
  return [...ranges];
}

// The times of a group with a range of timeouts, oldest first.
export function timesOf(cluster, group, range = rangeOf(cluster.timing)) {
  const times = [];
  for (const { cause, elapsed, timeouts = rangeOf(cluster.timing) } of newestFirst(cluster.gaps)) {
    if (group.causes.includes(cause) && timeouts === range && elapsed !== undefined) times.push(elapsed);
  }
  return times.reverse();
}

// The columns of election_trials.csv, which `bench/run election` writes, and the cause.
export function csvOf(gaps) {
  const rows = gaps.map((gap) => [gap.servers, gap.timeouts ?? '', gap.elapsed ?? '',
    gap.failed_rounds ?? '', gap.reason ?? gap.cause]);
  const heading = ['servers', 'timeout', 'elapsed_ms', 'failed_rounds', 'cause'];
  return [heading, ...rows].map((row) => `${row.join(',')}\n`).join('');
}
