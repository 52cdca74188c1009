// What happened, in sentences, newest first.
import { arrangeChildren, html, keep, setText, show } from './elements.js';
import { newestFirst } from './model.js';
import { clock, fullName } from './words.js';

const ROWS = 60;

export class Timeline {
  // `jump(time)` shows another moment; only recordings have it.
  constructor(box, jump) {
    this.list = box.querySelector('ol');
    this.more = box.querySelector('[data-action=more]');
    this.subject = box.querySelector('[name=subject]');
    this.server = box.querySelector('[name=server]');
    this.text = box.querySelector('[name=text]');
    this.jump = jump;
    this.rows = new WeakMap();
    this.options = new Map();
    this.limit = ROWS;
    for (const input of [this.subject, this.server, this.text]) {
      input.addEventListener('input', () => { this.limit = ROWS; this.redraw(); });
    }
    this.more.addEventListener('click', () => { this.limit *= 4; this.redraw(); });
  }

  // `caption` is the note that stands beside the ring.
  draw(cluster, caption) {
    this.drawServers(cluster);
    if (cluster.notes === this.notes && caption === this.caption) return;
    this.caption = caption;
    this.notes = cluster.notes;
    this.redraw();
  }

  redraw() {
    const rows = [];
    const filters = this.subject.value || this.server.value || this.text.value;
    for (const note of newestFirst(this.notes)) {
      if (!this.matches(note) || (note === this.caption && !filters)) continue;
      if (rows.length === this.limit) break;
      rows.push(this.rowOf(note));
    }
    arrangeChildren(this.list, rows);
    show(this.more, rows.length === this.limit);
  }

  matches({ about, server, text }) {
    const search = this.text.value.trim().toLowerCase();
    return (!this.subject.value || about === this.subject.value) &&
      (!this.server.value || String(server) === this.server.value) &&
      (!search || text.toLowerCase().includes(search));
  }

  rowOf(note) {
    let row = this.rows.get(note);
    if (row) return row;
    const time = this.jump ? html('button', { type: 'button', class: 'time' }, clock(note.t))
      : html('time', {}, clock(note.t));
    if (this.jump) time.addEventListener('click', () => this.jump(note.t));
    row = html('li', { 'data-about': note.about }, time, html('span', {}, note.text, note.times ? ` (${note.times} times)` : ''));
    this.rows.set(note, row);
    return row;
  }

  drawServers(cluster) {
    const ids = [...cluster.servers.keys()];
    if (ids.length === this.options.size) return;
    keep(this.options, ids, (id) => this.server.appendChild(
      html('option', { value: id }, fullName(cluster.servers.get(id)))));
  }
}

// Tells screen readers who leads, and what went wrong, in one sentence at a time.
export class Announcer {
  constructor(region) {
    this.region = region;
  }

  draw(cluster, reason, now) {
    const leader = cluster.leader();
    const said = cluster.violations?.text ?? reason ?? (leader ? `${fullName(leader)} leads term ${leader.term}.` : '');
    if (!said || said === this.said || now - this.at < 3000) return;
    this.said = said;
    this.at = now;
    setText(this.region, said);
  }
}
