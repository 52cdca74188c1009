// The end of each server's log, entry by entry, and the state that it has led to.
import { arrangeChildren, html, keep, set, setText } from './elements.js';
import { briefly, count, fullName, plural, shortName } from './words.js';

const COLORS = 5;  // they repeat
const CELLS_MAX = 8;  // kCommandsPictured

// What a server knows about one entry; undefined if it does not have it. One that is down has only its disk.
export function cellOf(server, index) {
  const runs = server.state !== 'down';
  const stored = index <= (server.durable ?? server.last);
  if (index > server.last || !(runs || stored)) return undefined;
  const term = server.log.findLast(([first]) => first <= index)?.[1];
  if (term === undefined) return { text: '(snapshot)', stored, stage: 'in a snapshot' };
  const stage = runs && index <= server.applied ? 'applied' : runs && index <= server.commit ? 'committed'
    : stored ? 'on disk' : 'in memory';
  return { term, text: server.commands[server.last - index] ?? '', stored, stage };
}

// Live servers are pictured at different moments. Together, the pictures may show what Raft never does: an entry
// that is committed without a majority on disk, or that a follower has before its leader.
export function isTorn(cluster) {
  const leader = cluster.leader();
  if (!leader || !(cluster.about.live || cluster.about.sampled)) return false;
  const members = cluster.members();
  const commit = Math.max(...members.map((server) => server.commit));
  return 2 * cluster.voters().filter(({ last, durable }) => (durable ?? last) >= commit).length <= leader.voters.length ||
    members.some(({ last, log }) => last > leader.last && log.at(-1)?.[1] === leader.term);
}

export class Logs {
  constructor(box, changed) {
    this.box = box;
    this.list = box.querySelector('.rows');
    this.rows = new Map();
    this.letters = 0;  // of the longest command so far
    new ResizeObserver(([{ contentRect }]) => {
      this.width = contentRect.width;
      this.drawn = -Infinity;
      changed();
    }).observe(this.list);
  }

  // Under load every write changes all cells, and nobody could read them: then they stay for a while.
  // Returns whether something is left to draw.
  draw(cluster, now) {
    const members = cluster.members();
    const seen = this.width + members.map((server) => `${server.id} ${server.state} ${server.last} ${server.durable} ` +
      `${server.commit} ${server.applied} ${server.first} ${server.snapshot} ${server.log.at(-1)} ${server.holds} ${server.commands}`).join();
    if (seen === this.seen || !this.width) return false;
    this.tornSince = isTorn(cluster) ? this.tornSince ?? now : undefined;
    if (now - this.tornSince < 1000 && this.drawn > -Infinity) return true;
    const last = Math.max(0, ...members.map((server) => server.last));
    if (now - this.drawn < (last - this.last > CELLS_MAX ? 1000 : last > this.last ? 250 : 0)) return true;
    Object.assign(this, { seen, last, drawn: now });

    this.hasState ||= members.some((server) => server.holds);
    for (const { commands } of members) this.letters = Math.max(this.letters, briefly(commands[0] ?? '').length);
    const narrow = this.width < 480;
    const isLong = this.letters > 10;
    const room = this.width * (this.hasState ? 0.8 : 1) - 24;
    const least = Math.max(isLong ? 112 : narrow ? 72 : 92, 7 * `#${last} t${cluster.newestTerm()}`.length + 12);
    const cells = Math.max(2, Math.min(CELLS_MAX, Math.floor(room / least)));
    const label = room / cells >= 7.5 * `#${last} term ${cluster.newestTerm()}`.length + 16 ? 'term ' : 't';
    set(this.box, 'class', this.hasState && 'with-state');
    setText(this.box.querySelector('h2 span'), `Logs: #index, ${label === 't' ? 'term (t)' : 'term'}${this.letters ? ', command' : ''}`);
    keep(this.rows, members.map((server) => server.id), () => html('div', { class: 'log', role: 'group' },
      html('b', { 'aria-hidden': 'true' }), html('div', { class: 'cells' }), html('p', { class: 'holds' })));
    arrangeChildren(this.list, members.map((server) => this.rows.get(server.id)));
    for (const server of members) this.drawRow(server, Math.max(1, last - cells + 1), cells, label);
    return false;
  }

  drawRow(server, from, number, label) {
    const row = this.rows.get(server.id);
    const [name, cells, holds] = row.children;
    set(row, 'aria-label', `${fullName(server)}: ${plural(server.last, 'entry', 'entries')}, ${count(server.commit)} committed`);
    setText(name, shortName(server));
    setText(holds, server.state === 'down' ? '–' : server.holds.replace(/"(\w+)":/g, '$1:'));
    set(holds, 'data-snapshot', server.snapshot > 0 && server.holds.length < 14 && `snapshot #${server.snapshot}`);
    set(cells, 'data-behind', server.last < from && from > 1 && `ends at #${server.last}`);
    while (cells.children.length > number) cells.lastChild.remove();
    while (cells.children.length < number) cells.append(html('div', { class: 'cell' }));
    [...cells.children].forEach((element, i) => {
      const { term, text, stored, stage } = cellOf(server, from + i) ?? {};
      set(element, 'class', stage ? `cell t${(term ?? 0) % COLORS}${stored ? '' : ' unstored'}` : 'cell');
      set(element, 'data-stage', stage);
      set(element, 'role', stage && 'img');
      set(element, 'title', stage && `Entry ${from + i}${term ? ` of term ${term}` : ''}, ${stage}${term && text ? `: ${text}` : ''}`);
      setText(element, stage ? `#${from + i}${term ? ` ${label}${term}` : ''}\n${briefly(text)}` : '');
    });
  }
}
