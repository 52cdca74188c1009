// The times without a leader, in groups that can be compared.
import { newestFirst } from './model.js';

// Why the others noticed: this decides how long a failover takes.
export const GROUPS = [
  { id: 'killed', title: 'Leader killed', causes: ['kill'] },
  { id: 'silent', title: 'Leader silent', causes: ['silence', 'pause', 'cut'] },
  { id: 'handover', title: 'Handed over', causes: ['stop', 'transfer'] },
];

export function rangeOf({ shortest, longest }) {
  return `${Math.round(shortest)}-${Math.round(longest)}`;
}

// The times of a group, oldest first. Where timeouts decide, only those with the current range.
export function timesOf(cluster, group) {
  const range = rangeOf(cluster.timing);
  const times = [];
  for (const gap of newestFirst(cluster.gaps)) {
    if (!group.causes.includes(gap.cause)) continue;
    if (group.id !== 'silent' || !gap.timeouts || gap.timeouts === range) times.push(gap.elapsed);
  }
  return times.reverse();
}

// The columns of election_trials.csv, which `bench/run election` writes, and the cause.
export function csvOf(gaps) {
  const rows = gaps.map((gap) => [gap.servers, gap.timeouts ?? '', gap.elapsed,
    gap.failed_rounds ?? '', gap.cause]);
  const heading = ['servers', 'timeout', 'elapsed_ms', 'failed_rounds', 'cause'];
  return [heading, ...rows].map((row) => `${row.join(',')}\n`).join('');
}
