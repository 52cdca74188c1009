// Shows a running cluster, and sends it commands.
import { Controls } from './controls.js';
import { byId, download, setText, show } from './elements.js';
import { Frames } from './frames.js';
import { Cluster } from './model.js';
import { Pace } from './pace.js';
import { Past } from './past.js';
import { Player } from './player.js';
import { View } from './view.js';

const RETRY_MS = 2000;
// The server sends something every second. A connection that stays silent may be dead without an error.
const OLD_MS = 3000;
const GIVE_UP_MS = 10_000;
const GIVE_UP_MAX_MS = 80_000;  // on a slow link, the history takes long
// A fault that comes so long after the moment that is shown is another story, and waits for no slow motion.
const ANOTHER_FAULT_MS = 300;
// A browser keeps at most six connections to a server. Pages that nobody looks at must not use them
// up, or the seventh never loads.
const HIDDEN_MS = 60_000;

export class Live {
  // `blank` is the HTML of this page.
  constructor(blank) {
    this.patience = GIVE_UP_MS;
    this.connect();  // first, so that the answer comes while the page is built
    this.past = new Past({});
    this.cluster = new Cluster();
    this.records = [];  // that are not applied yet
    const token = () => new URLSearchParams(location.hash.slice(1)).get('token');
    this.token = token();
    addEventListener('hashchange', () => token() !== this.token && location.reload());
    this.frames = new Frames((now) => this.draw(now));
    this.controls = new Controls((text) => this.send(text));
    this.view = new View({
      command: (text) => this.controls.run(text),
      showTasks: (id) => this.showTasks(id),
      changed: () => this.frames.request(true),
    });
    this.pace = new Pace(this.view.flights);
    this.player = new Player(this.view, this.frames, {
      past: () => ({ records: this.past.recorded(), time: this.pace.time || 0 }),
      save: () => download('recording.html', this.past.page(blank, this.player.recording?.records), 'text/html'),
    });
    document.addEventListener('visibilitychange', () => this.restOrGoOn());
  }

  restOrGoOn() {
    clearTimeout(this.rest);
    if (document.hidden) {
      this.rest = setTimeout(() => {
        this.disconnect();
        this.setOld(true, '');  // the title of the tab can still be seen
      }, HIDDEN_MS);
    } else if (this.events.readyState === EventSource.CLOSED) {
      this.connect();
    }
  }

  connect() {
    const events = this.events = new EventSource('events');
    this.expectMore();
    events.addEventListener('message', ({ data }) => {
      const batch = data.split('\n').map((line) => JSON.parse(line));
      if (batch[0].is !== 'start') this.patience = GIVE_UP_MS;
      this.expectMore();
      this.setOld(false);
      if (batch[0].is === 'alive') return;
      for (const record of batch) this.receive(record);
      // The clock of a demo goes on; that of `serve` may begin again.
      if (batch[0].is !== 'start') this.past.add(batch);
      else if (this.past.start.controls) this.past.resume();
      else this.past = new Past(batch[0]);
    });
    events.addEventListener('error', () => {
      this.setOld(true);
      // The browser tries again by itself, except after an answer that is no stream of events.
      if (events.readyState === EventSource.CLOSED) setTimeout(() => this.restOrGoOn(), RETRY_MS);
    });
  }

  disconnect() {
    this.events.close();
    for (const timer of this.timers) clearTimeout(timer);
  }

  expectMore() {
    for (const timer of this.timers ?? []) clearTimeout(timer);
    const giveUp = () => {
      this.patience = Math.min(2 * this.patience, GIVE_UP_MAX_MS);
      this.disconnect();
      if (!document.hidden) this.connect();
    };
    this.timers = [setTimeout(() => this.setOld(true), OLD_MS), setTimeout(giveUp, this.patience)];
  }

  trouble() {
    if (this.offset === undefined) return 'The server does not answer, or has too many viewers. The page tries again.';
    return 'The server does not answer, so this picture is old. The page continues when the server does.' +
      (this.isDemo ? ' A demo that you start again has a new link.' : '');
  }

  setOld(isOld, text = isOld ? this.trouble() : '') {
    setText(byId('connection'), text);
    show(byId('connection'), text !== '');
    if (isOld === Boolean(this.view.isOld)) return;
    this.view.setOld(isOld);
    this.player.drawPresent();
    this.frames.request(true);
  }

  receive(record) {
    const now = performance.now();
    if (record.is === 'start') {
      for (const id of ['lessons', 'client']) show(byId(id), record.controls);
      this.isDemo = record.controls;
      show(byId('locked'), record.controls && this.token === null);
      record.controls &&= this.token !== null;  // only the complete link allows commands
      this.records = [];
      this.skipsTo = 0;
      this.pace.clear(record.t);
      this.offset = Infinity;
    }
    // How much our clock is ahead of the server's. The record with the shortest way here knows it
    // best; the limit slowly rises, because no two clocks run at the same speed.
    this.offset = Math.min(now - record.t, this.offset + 0.05);
    if (record.is === 'trials') this.controls.drawTrials(record);
    if (record.why && record.cause) record.date = Date.now() - (now - this.offset - record.t);  // by our own clock
    const isAnotherFault = record.about === 'fault' && this.pace.waiting && record.t > this.pace.time + ANOTHER_FAULT_MS;
    this.records.push(record);
    if (isAnotherFault) this.skipsTo = this.records.length;
    const known = record.is === 'server' && this.cluster.servers.get(record.id);
    const isRoutine = record.is === 'message' || (known && ['role', 'state', 'leader'].every((field) => record[field] === known[field]));
    this.frames.request(!isRoutine);
  }

  draw(now) {
    if (this.offset === undefined) return false;  // nothing has arrived yet
    const { pace, records, cluster } = this;
    const present = performance.now() - this.offset;
    if (this.player.recording) {
      for (const record of records.splice(0)) cluster.apply(record);
      this.skipsTo = 0;
      pace.time = present;
      return this.player.draw(now);
    }
    if (this.skipsTo > 0) {
      for (const record of records.splice(0, this.skipsTo)) cluster.apply(record);
      this.skipsTo = 0;
      pace.clear(cluster.time);
    }
    records.splice(0, pace.advance(cluster, records, 0, records.length, present, now));
    this.controls.draw(cluster);
    return this.view.draw(cluster, pace.time, now, pace.waiting);
  }

  // Returns the answer to a command, or why there is none.
  async send(text) {
    if (this.player.recording) this.player.close();
    try {
      const answer = await fetch('command', { method: 'POST', body: text,
        headers: { Authorization: `Bearer ${this.token}` } });
      if (answer.status === 401 || answer.status === 403) {
        return 'This link is not valid any more. Open the one that the demo printed last.';
      }
      return (await answer.text()).trim();
    } catch {
      return 'The demo does not answer. Is it still running?';
    }
  }

  async showTasks(id) {
    try {
      const answer = await fetch(`tasks/${id}`);
      this.view.panel.tell((await answer.text()).trim());
    } catch {
      this.view.panel.tell('The server does not answer.');
    }
  }
}
