// The release that the cluster works by, and what keeps it from the next one: see
// docs/operate/upgrade.md.
import { list, namesOf } from './words.js';

const newest = (cluster, field) => Math.max(0, ...cluster.members().map((server) => server[field]));

// 0 if no server has said so, as in earlier recordings.
export function releaseOf(cluster) {
  return newest(cluster, 'release');
}

// Whether a server knows a newer release than the one that the cluster works by.
export function releasesDiffer(cluster) {
  return newest(cluster, 'knows') > releaseOf(cluster);
}

// A sentence, or '' if nobody keeps the cluster from the newest release. A leader with an earlier
// program does not report whom the release waits for; but what each server knows is enough then.
export function whyNotNext(cluster) {
  if (!releasesDiffer(cluster)) return '';
  const next = newest(cluster, 'knows');
  const waitsFor = cluster.leader()?.waits_for ?? [];
  const groups = { ignorant: [], kept: [], silent: [] };
  for (const { id, knows, accepts } of cluster.members()) {
    if (knows && knows < next) groups.ignorant.push(id);
    else if (knows && accepts < next) groups.kept.push(id);
    else if (waitsFor.includes(id)) groups.silent.push(id);
  }
  const conditions = [
    [groups.ignorant, 'knows it', 'know it'],
    [groups.silent, 'answers', 'answer'],
    [groups.kept, 'runs without --keep-release', 'run without --keep-release'],
  ].filter(([ids]) => ids.length > 0)
    .map(([ids, one, many]) => `${namesOf(cluster, ids)} ${ids.length === 1 ? one : many}`);
  if (conditions.length === 0) return '';
  return `The cluster works by release ${releaseOf(cluster)}, and goes on to release ${next} once ${list(conditions)}.`;
}
