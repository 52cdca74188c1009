// Why a cluster has no leader, and what helps; and where the time of a failover went.
import { newestFirst } from './model.js';
import { fullName, list, nameOf, namesOf, shortName } from './words.js';

const NUMBERS = ['no', 'one', 'two', 'three', 'four', 'five'];

const isCut = (cluster, a, b) => cluster.link(a.id, b.id).state === 'cut' || cluster.link(b.id, a.id).state === 'cut';

// The command of the demo that lets a server take part again.
function cureFor({ state, stalls }) {
  return { down: 'start', paused: 'resume' }[state] ?? (stalls?.includes('disk') ? 'unstall' : undefined);
}

// The fewest steps after which some server reaches a majority.
function adviceFor(cluster, voters, majority) {
  const sick = voters.filter(cureFor);
  const well = voters.filter((server) => !cureFor(server));
  const works = (some) => some.some((a) => some.filter((b) => !isCut(cluster, a, b)).length >= majority);
  if (works(well)) return '';
  const healAmong = (some) => (some.flatMap((a) => some.filter((b) => isCut(cluster, a, b))).length > 2 ? 'heal the links' : 'heal the link');
  const cure = (server) => `${cureFor(server)} ${nameOf(cluster, server.id)}`;
  const enough = [...(well.length >= majority ? [healAmong(well)] : []), ...sick.filter((one) => works([...well, one])).map(cure)];
  if (enough.length > 0) return enough.slice(0, 3).join(' or ');
  const needed = sick.slice(0, majority - well.length);
  return list([...needed.map(cure), ...(works([...well, ...needed]) ? [] : [healAmong([...well, ...needed])])]);
}

// Returns a sentence, and whether it stays true until somebody acts; nothing while a leader can commit.
export function whyNoLeader(cluster) {
  const voters = cluster.voters();
  const leader = cluster.leader();
  const majority = Math.floor(voters.length / 2) + 1;
  const reached = voters.filter((server) => leader && !cureFor(server) && !isCut(cluster, leader, server));
  const isNew = cluster.newestTerm() === 0;
  if (reached.length >= majority && leader.stalls?.includes('apply')) {
    return { text: `The leader's apply() hangs, so clients get no answer: unstall ${nameOf(cluster, leader.id)}, or hand over.`, lasts: true };
  }
  if (reached.length >= majority || voters.length === 0) return undefined;
  const missing = voters.filter((server) => server.state !== 'up').map(({ id }) => id);
  if (isNew && missing.length === voters.length) return undefined;  // none has answered yet
  if (isNew && cluster.about.live && missing.length > 0) {
    return { text: `A new cluster begins when all its servers have met: it waits for ${namesOf(cluster, missing)}.`, lasts: true };
  }
  const knowsLinks = !cluster.about.live || cluster.about.controls;
  const cure = adviceFor(cluster, voters, majority);
  const advice = cure && !knowsLinks && missing.length > 0 ? `find out why there is no answer from ${namesOf(cluster, missing)}` : cure;
  const noun = cluster.members().some((server) => cluster.isReplica(server)) ? 'voter' : 'server';
  const needs = majority === 1 ? `a ${noun}` : `${NUMBERS[majority] ?? majority} connected ${noun}s`;
  if (advice) return { text: `${leader ? 'A commit' : 'A leader'} needs ${needs}: ${advice}.`, lasts: true };
  if (leader) return { text: `${fullName(leader)} reaches no majority, so it cannot commit.` };
  const isFast = (a, b) => !cureFor(a) && !cureFor(b) && !isCut(cluster, a, b) && !(2 * cluster.link(a.id, b.id).delay >= cluster.timing.shortest);
  const isSlow = !voters.some((a) => voters.filter((b) => isFast(a, b)).length >= majority);
  if (isSlow) return { text: 'Votes on slow links take longer than the election timeout: heal the links.' };
  if (!voters.some(({ state, role }) => state === 'up' && role !== 'follower')) {
    return { text: 'The servers wait until an election timeout runs out.' };
  }
  return { text: `A candidate needs ${majority} of ${voters.length} votes.${knowsLinks ? '' : ' If this lasts, check the network and the disks.'}` };
}

// `Cut: A–B, A–C · +50 ms: B–C`
export function brokenLinks(cluster) {
  const members = cluster.members();
  const kinds = new Map();
  for (const a of members) {
    for (const b of members.filter(({ id }) => id > a.id)) {
      const delay = Math.max(cluster.link(a.id, b.id).delay ?? 0, cluster.link(b.id, a.id).delay ?? 0);
      const kind = isCut(cluster, a, b) ? 'Cut' : delay && `+${delay} ms`;
      if (kind) kinds.set(kind, [...kinds.get(kind) ?? [], `${shortName(a)}–${shortName(b)}`]);
    }
  }
  return [...kinds].map(([kind, pairs]) => `${kind}: ${pairs.length > 4 ? `${pairs.length} links` : pairs.join(', ')}`).join(' · ');
}

// The steps of the last failover, as [name, milliseconds]. The last one has no time until it has ended.
export function phasesOf({ gaps, commits }) {
  if (gaps?.won === undefined) return [];
  const { t, elapsed, noticed, asked, stood, won, term, why } = gaps;
  let committed = why && elapsed > won ? elapsed - won : undefined;
  for (const commit of newestFirst(commits)) {
    if (commit.term === term) committed = Math.max(0, commit.t - (t - elapsed) - won);
    if (commit.term <= term) break;
  }
  return [['noticing', noticed], ...(asked > noticed ? [['failed rounds', asked - noticed]] : []),
    ['pre-vote', stood - asked], ['vote', won - stood], ['first commit', committed]];
}
