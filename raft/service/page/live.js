// Shows a running cluster, and sends it commands.
import { Controls } from './controls.js';
import { byId, setText, show } from './elements.js';
import { Frames } from './frames.js';
import { Cluster } from './model.js';
import { Pace } from './pace.js';
import { View } from './view.js';

const RETRY_MS = 2000;
// A browser keeps at most six connections to a server. Pages that nobody looks at must not use them
// up, or the seventh never loads.
const HIDDEN_MS = 60_000;

export class Live {
  constructor() {
    this.cluster = new Cluster();
    this.records = [];  // that are not applied yet
    this.token = new URLSearchParams(location.hash.slice(1)).get('token');
    this.frames = new Frames((now) => this.draw(now));
    this.controls = new Controls((text) => this.send(text));
    this.view = new View({
      command: (text) => this.controls.run(text),
      showTasks: (id) => this.showTasks(id),
      changed: () => this.frames.request(true),
    });
    this.pace = new Pace(this.view.flights);
    this.connect();
    document.addEventListener('visibilitychange', () => this.restOrGoOn());
  }

  restOrGoOn() {
    clearTimeout(this.rest);
    if (document.hidden) {
      this.rest = setTimeout(() => this.events.close(), HIDDEN_MS);
    } else if (this.events.readyState === EventSource.CLOSED) {
      this.connect();
    }
  }

  connect() {
    const events = this.events = new EventSource('events');
    events.addEventListener('open', () => this.tell(''));
    events.addEventListener('message', ({ data }) => {
      for (const line of data.split('\n')) this.receive(JSON.parse(line));
    });
    events.addEventListener('error', () => {
      this.tell('The server does not answer, so this picture is old. The page continues when the ' +
        'server does. A demo that you start again has a new link.');
      // The browser tries again by itself, except after an answer that is no stream of events.
      if (events.readyState === EventSource.CLOSED) setTimeout(() => this.restOrGoOn(), RETRY_MS);
    });
  }

  tell(problem) {
    setText(byId('connection'), problem);
    show(byId('connection'), problem !== '');
  }

  receive(record) {
    const now = performance.now();
    if (record.is === 'start') {
      record.controls &&= this.token !== null;  // only the complete link allows commands
      this.records = [];
      this.pace.clear(record.t);
      this.offset = Infinity;
    }
    // How much our clock is ahead of the server's. The record with the shortest way here knows it
    // best; the limit slowly rises, because no two clocks run at the same speed.
    this.offset = Math.min(now - record.t, this.offset + 0.05);
    this.records.push(record);
    this.frames.request(!['message', 'server'].includes(record.is) || record.role !== undefined);
  }

  draw(now) {
    const { pace, records, cluster } = this;
    const present = performance.now() - this.offset;
    records.splice(0, pace.advance(cluster, records, 0, records.length, present, now));
    this.controls.draw(cluster);
    return this.view.draw(cluster, pace.time, now, pace.waiting);
  }

  // Returns the answer to a command, or why there is none.
  async send(text) {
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
