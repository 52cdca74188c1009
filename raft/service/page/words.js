// How the page writes numbers, times and servers.

export const ASIDE = /^(\(|The script: )/;  // single messages that are lost, and statements

// Three significant digits, like the tables of the benchmarks.
export function milliseconds(time) {
  if (!Number.isFinite(time)) return '–';
  const ms = time + 1e-6;  // a half is rounded up, as by `elections`
  if (ms >= 100) return count(ms);
  return ms >= 10 ? ms.toFixed(1) : ms.toFixed(2);
}

// A setting, such as 150 or 16.7.
export function setting(ms) {
  return String(Number(ms.toPrecision(3)));
}

// Intl.NumberFormat is slow to create, and would delay the first picture.
export function count(number) {
  return String(Math.round(number)).replace(/\B(?=(\d{3})+$)/g, ',');
}

// A time since the start. A page may also know what happened before that.
export function clock(ms) {
  if (ms < 0) return 'before';
  if (ms < 60000) return `${(ms / 1000).toFixed(ms < 10000 ? 3 : 2)} s`;
  const seconds = Math.floor((ms % 60000) / 10) / 100;
  return `${Math.floor(ms / 60000)}:${seconds.toFixed(2).padStart(5, '0')}`;
}

export function plural(number, one, many = `${one}s`) {
  return `${count(number)} ${number === 1 ? one : many}`;
}

export function list(words) {
  return words.length < 2 ? words.join('') : `${words.slice(0, -1).join(', ')} and ${words.at(-1)}`;
}

// Servers without a name of their own are called by their number.
export function shortName(server) {
  return server.name && server.name.length <= 3 ? server.name : String(server.id);
}

export function fullName(server) {
  const name = shortName(server);
  return /^\d+$/.test(name) ? `Server ${name}` : name;
}

// The server `id` in the middle of a sentence.
export function nameOf(cluster, id) {
  const server = cluster.servers.get(id);
  return server ? fullName(server).replace(/^S/, 's') : `server ${id}`;
}

// The same for several: "server 2", "servers 2 and 3", "A, B and C".
export function namesOf(cluster, ids) {
  const names = ids.map((id) => nameOf(cluster, id));
  const numbered = names.length > 1 && names.every((name) => name.startsWith('server '));
  return numbered ? `servers ${list(names.map((name) => name.slice('server '.length)))}` : list(names);
}

const LOST = { kill: 'was killed', stop: 'was stopped', pause: 'was paused', cut: 'was cut off',
  silence: 'fell silent', transfer: 'handed over' };

// By the causes of `elections`, where the words above would claim more than the servers know.
const TOLD = { ended: 'ended', unreachable: 'was unreachable', paused: 'did not run', lost_majority: 'lost its majority' };

// What happened to the old leader, such as "after server 4 was killed".
export function reasonOf(cluster, { lost, cause, reason }) {
  return `after ${lost ? nameOf(cluster, lost) : 'the leader'} ${TOLD[reason] ?? LOST[cause] ?? 'no longer led'}`;
}

// The sentence about a failover that has ended.
export function failoverNews(cluster, gap) {
  const took = gap.elapsed === undefined ? '' : `: the failover has taken ${milliseconds(gap.elapsed)} ms`;
  if (!gap.why) return `All follow ${nameOf(cluster, gap.leader)}${took}.`;
  if (cluster.about.remembered) return `The cluster has a leader${took}.`;
  return `Term ${gap.term} has a leader ${reasonOf(cluster, gap)}${took}.`;
}

// `submit {"id":"a","tries":3}` becomes `submit a 3`.
export function briefly(command) {
  const [, name, fields] = /^([\w-]+) \{(.*?)\}?$/.exec(command) ?? [];
  if (!name) return command;
  const unquoted = (_, text, colon) => (colon ? '' : text ?? ' ');
  return `${name} ${fields.replace(/"((?:[^"\\]|\\.)*)"(:)?|,/g, unquoted)}`.trim();
}
