// All parts of the page that show a cluster, live or recorded.
import { byId, html, set, setText, show } from './elements.js';
import { Flights } from './flights.js';
import { Latency } from './latency.js';
import { Logs } from './logs.js';
import { oldestFirst } from './model.js';
import { releaseOf, whyNotNext } from './release.js';
import { Ring } from './ring.js';
import { csvOf } from './series.js';
import { ServerPanel } from './server_panel.js';
import { Announcer, Timeline } from './timeline.js';
import { fullName, plural, setting } from './words.js';

const READING_MS = 1500;
const INVITATION = 'Everything is calm. What if the leader fails?';

export class View {
  // `changed()` asks for a new frame. Live: `command(text)` sends a command, and `showTasks(id)` asks
  // a server for its tasks. Recorded: `jump(time)` shows another moment.
  constructor({ command, showTasks, jump, changed }) {
    this.flights = new Flights(byId('messages'));
    this.latency = new Latency(byId('latency'));
    this.logs = new Logs(byId('logs').querySelector('svg'));
    this.timeline = new Timeline(byId('timeline'), jump);
    this.announcer = new Announcer(byId('announcements'));
    this.ring = new Ring(byId('ring'), (id) => { this.chosen = id; changed(); },
      (a, b) => command(this.cluster.link(a, b).state === 'cut' ? `heal ${a} ${b}` : `cut ${a} ${b}`));
    this.panel = new ServerPanel(byId('server'), (text, id) => {
      this.chosen = id ?? this.chosen;  // stays with a server that was killed: it can be started again
      command(text);
    }, showTasks);
    byId('latency').querySelector('[data-action=csv]').addEventListener('click', () => this.save());
  }

  // Returns whether something is still moving.
  draw(cluster, time, now, slow) {
    this.cluster = cluster;
    const leader = cluster.leader();
    const chosen = cluster.members().some((server) => server.id === this.chosen) ? this.chosen
      : leader?.id ?? cluster.members()[0]?.id;
    this.drawHeader(cluster, leader);
    this.drawLinks(cluster.about);
    const reads = this.drawCaption(cluster, now);
    show(byId('slow'), slow);
    const runs = this.ring.draw(cluster, time, chosen) && time !== this.time;
    this.time = time;
    const flies = this.flights.draw(this.ring.places, now);
    this.panel.draw(cluster, chosen);
    this.latency.draw(cluster);
    show(byId('latency').querySelector('[data-action=csv]'), Boolean(cluster.gaps));
    const waits = this.logs.draw(cluster, now);
    this.timeline.draw(cluster);
    this.announcer.draw(cluster, now);
    return runs || flies || waits || reads || slow;
  }

  drawHeader(cluster, leader) {
    const members = cluster.members();
    const up = members.filter((server) => server.state === 'up').length;
    const majority = Math.floor(members.length / 2) + 1;
    const state = leader ? `${fullName(leader)} leads term ${leader.term}`
      : up < majority ? `No leader: that takes ${majority} of ${members.length} servers` : 'No leader';
    const title = cluster.about.title ?? 'Coracle';
    const tab = cluster.about.live ? `${state} · ${title}` : title;
    if (document.title !== tab) document.title = tab;
    setText(byId('title'), title);
    setText(byId('summary'), `${state} · ${up} of ${plural(members.length, 'server')} up`);
    set(byId('summary'), 'class', leader ? 'led' : '');
    const { shortest, longest, heartbeat } = cluster.timing;
    const held = whyNotNext(cluster);
    const release = cluster.about.live && !held && releaseOf(cluster);
    setText(byId('timing'),
      `election timeout ${setting(shortest)}–${setting(longest)} ms · heartbeat ${setting(heartbeat)} ms${release ? ` · release ${release}` : ''}`);
    setText(byId('release'), held);
    show(byId('release'), held !== '');
  }

  drawLinks({ links = [] }) {
    if (links === this.links) return;
    this.links = links;
    byId('links').replaceChildren(...links.map(({ path, content }) =>
      html('span', {}, html('a', { href: path.replace(/^\/+/, '') }, path), ` ${content}`)));
    show(byId('links'), links.length > 0);
  }

  // The newest sentence, as a subtitle; the header already says what went wrong. Under load there are
  // many about logs: then it shows one now and then. Returns whether there is one left to show.
  drawCaption(cluster, now) {
    if (cluster.notes === this.notes) return false;
    let newest = cluster.notes;
    while (['client', 'violation'].includes(newest?.about)) newest = newest.before;
    if (newest?.about === 'log' && now - this.captioned < READING_MS) return true;
    this.notes = cluster.notes;
    this.captioned = now;
    setText(byId('caption'), newest?.text ?? (cluster.about.live ? INVITATION : ''));
    return false;
  }

  // Does not wait until people have read the last sentence: they have chosen another moment.
  jump() {
    this.captioned = -Infinity;
  }

  save() {
    const file = new Blob([csvOf(oldestFirst(this.cluster.gaps))], { type: 'text/csv' });
    const link = document.createElement('a');
    link.href = URL.createObjectURL(file);
    link.download = 'election_trials.csv';
    link.click();
    URL.revokeObjectURL(link.href);
  }
}
