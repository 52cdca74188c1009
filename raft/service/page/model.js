// What the page knows about a cluster: the result of all records up to some moment.
// docs/internals/web-ui.md lists the records.

import { failoverNews } from './words.js';

// Lists only grow at their newest end, and `copy` is called thousands of times for a recording. So
// each item points to the one before it, and copies share them.
function added(item, before) {
  return { ...item, before, size: (before?.size ?? 0) + 1 };
}

export function* newestFirst(items) {
  for (let item = items; item; item = item.before) yield item;
}

export function oldestFirst(items) {
  return [...newestFirst(items)].reverse();
}

function withoutTimes(text) {
  return text.replace(/[\d.]+ ms/g, '');
}

// A live page may stay open for weeks.
const KEPT_MIN = 5000;
function forgetOldest(items) {
  if (items.size % KEPT_MIN !== 0) return;
  let left = KEPT_MIN;
  for (const item of newestFirst(items)) {
    if (--left === 0) item.before = undefined;
  }
}

const PICTURE = { state: 'up', role: 'follower', term: 0, vote: 0, leader: 0, commit: 0, applied: 0,
  first: 1, last: 0, snapshot: 0, log: [], timeout: 0, deadline: 0, voters: [], read_replicas: [],
  release: 0, knows: 0, accepts: 0, waits_for: [], commands: [], holds: '', lengthened: 0 };

// A live server is asked several times per second: in between, we do not know whether a heartbeat
// has arrived.
export function missesLeaderSince(server, { about, timing }) {
  const follows = server.state === 'up' && server.role === 'follower' && server.leader;
  if (!follows || !server.timeout) return Infinity;
  const since = server.deadline - server.timeout + 2 * timing.heartbeat;
  return (about.live || about.sampled) && server.t < since ? Infinity : since;
}

// A server that joins a cluster blocks its vote in that term, which looks like a vote for itself.
export function knownVote({ id, vote, term, stoodIn }) {
  return vote === id && stoodIn !== term ? 0 : vote;
}

export class Cluster {
  constructor() {
    this.start({});
  }

  // Values in these maps are replaced, never changed: so copies can share them, and views can see
  // at once whether anything is different.
  copy() {
    const copy = Object.assign(new Cluster(), this);
    copy.servers = new Map(this.servers);
    copy.links = new Map(this.links);
    copy.tasks = new Map(this.tasks);
    return copy;
  }

  apply(record) {
    if (record.t > this.time) this.time = record.t;
    if (record.is !== 'message') this.latest = record;
    switch (record.is) {
      case 'start': return this.start(record);
      case 'timing': this.timing = record; return;
      case 'server': return this.changeServer(record);
      case 'link': this.links.set(`${record.from}-${record.to}`, record); return;
      case 'note': return this.addNote(record);
      case 'gap': return this.addGap(record);
      case 'outage': this.outage = record.why ? record : undefined; return;
      case 'tasks': return this.changeTasks(record);
      // What follows describes everything completely.
      case 'anew': this.links = new Map(); this.tasks = new Map(); return;
      case 'line': [this.done, this.line] = [this.line, record.number]; return;
      case 'client': return this.addRequest(record);
      case 'load': this.hasLoad = record.on; return;
      case 'first_commit': return forgetOldest(this.commits = added(record, this.commits));
      case 'violation': return this.addViolation(record);
      case 'end': this.end = record; this.done = this.line; return;
      default:  // messages change nothing here, and a newer server may send other records
    }
  }

  // The server that leads, as far as anyone can see: one that is cut off may still believe it does.
  leader() {
    let best;
    for (const server of this.servers.values()) {
      const leads = server.role === 'leader' && server.state === 'up';
      if (leads && server.term > (best?.term ?? -1)) best = server;
    }
    return best;
  }

  // Since when a server misses the leader that it follows: two heartbeats have not come.
  missedSince() {
    let since = Infinity;
    for (const server of this.servers.values()) {
      if (!this.isReplica(server)) since = Math.min(since, missesLeaderSince(server, this));
    }
    return since;
  }

  newestTerm() {
    return Math.max(0, ...this.members().map((server) => server.term));
  }

  members() {
    return [...this.servers.values()].filter((server) => server.state !== 'removed')
      .sort((a, b) => a.id - b.id);
  }

  // The server that knows the roles best. One that is down may never have told its own.
  informed() {
    const members = this.members().filter(({ voters }) => voters.length > 0);
    return this.leader() ?? members.reduce((a, b) => (b.commit > a.commit ? b : a), members[0]);
  }

  voters() {
    const ids = this.informed()?.voters ?? [];
    return this.members().filter(({ id }) => ids.length === 0 || ids.includes(id));
  }

  isReplica({ id }) {
    return this.informed()?.read_replicas.includes(id) ?? false;
  }

  // `open`, `slow` or `cut`, in this direction.
  link(from, to) {
    return this.links.get(`${from}-${to}`) ?? { from, to, state: 'open' };
  }

  start(record) {
    this.about = record;
    this.time = record.t ?? 0;
    this.timing = { heartbeat: 50, shortest: 150, longest: 300 };
    this.servers = new Map();
    this.links = new Map();
    this.tasks = new Map();
    this.notes = undefined;
    this.gaps = undefined;
    this.outage = undefined;
    this.violations = undefined;
    this.line = undefined;
    this.done = undefined;  // the line before
    this.request = undefined;
    this.writes = undefined;
    this.commits = undefined;
    this.hasLoad = false;
    this.end = undefined;
  }

  changeServer(record) {
    const before = this.servers.get(record.id) ?? PICTURE;
    const server = { ...before, ...record };
    const stands = server.role === 'candidate' || server.role === 'leader';
    server.stoodIn = stands ? server.term : Math.max(before.stoodIn ?? 0, record.stood_in ?? 0);
    this.servers.set(record.id, server);
  }

  // A server that cannot win asks for votes again and again: the newest time is enough.
  addNote(record) {
    const last = this.notes;
    const repeated = last && !record.isOnce && (record.about === 'election' || last.text === record.text) && last.server === record.server &&
      withoutTimes(last.text) === withoutTimes(record.text);
    this.notes = repeated ? added({ ...record, times: (last.times ?? 1) + 1 }, last.before)
      : added(record, last);
    forgetOldest(this.notes);
  }

  // Servers tell their accounts in any order, and a later one may know more about the same term.
  addGap(record) {
    const later = [];
    let earlier = this.gaps;
    for (; this.about.accounts && earlier?.term >= record.term; earlier = earlier.before) later.unshift(earlier);
    const known = later[0]?.term === record.term ? later.shift() : undefined;
    const isHistory = record.t < 0;
    const gap = { ...record, servers: isHistory ? '' : known?.servers ?? this.voters().length };
    this.gaps = [gap, ...later].reduce((gaps, each) => added(each, gaps), earlier);
    forgetOldest(this.gaps);
    const text = failoverNews(this, record);
    if (isHistory || (known && failoverNews(this, known) === text)) return;
    this.addNote({ t: record.t, about: 'election', server: record.leader, text, isOnce: Boolean(record.why) });
  }

  // An answer is news before the next picture of its server is.
  addRequest(record) {
    const isDone = record.answer !== undefined && !record.failed;
    this.request = { ...record, leader: (isDone && this.leader()?.id) || this.servers.get(record.server)?.leader };
    if (record.writes && record.answer !== undefined) forgetOldest(this.writes = added(record, this.writes));
  }

  addViolation(record) {
    this.violations = added(record, this.violations);
    this.addNote({ ...record, about: 'violation' });
  }

  changeTasks({ id, from = 0, removed = 0, lines = [] }) {
    const before = this.tasks.get(id) ?? [];
    this.tasks.set(id, [...before.slice(0, from), ...lines, ...before.slice(from + removed)]);
  }
}
