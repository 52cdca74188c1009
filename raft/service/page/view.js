// All parts of the page that show a cluster, live or recorded.
import { ClientPanel } from './client.js';
import { byId, download, html, set, setText, show } from './elements.js';
import { Flights } from './flights.js';
import { Latency } from './latency.js';
import { Logs } from './logs.js';
import { oldestFirst } from './model.js';
import { brokenLinks, whyNoLeader } from './reasons.js';
import { releaseOf, whyNotNext } from './release.js';
import { Ring } from './ring.js';
import { csvOf } from './series.js';
import { ServerPanel } from './server_panel.js';
import { Announcer, Timeline } from './timeline.js';
import { ASIDE, fullName, milliseconds, namesOf, plural, setting } from './words.js';

const READING_MS = 1500;
const INVITATION = 'One server leads, and the others copy its log. What if the leader fails?';

export class View {
  // `changed()` asks for a new frame. Live: `command(text)` sends a command, and `showTasks(id)` asks
  // a server for its tasks. Recorded: `jump(time)` shows another moment.
  constructor({ command, showTasks, jump, changed: requestFrame }) {
    const changed = () => {
      this.isStale = true;
      requestFrame();
    };
    byId('server').addEventListener('change', changed);
    this.flights = new Flights(byId('messages'));
    this.latency = new Latency(byId('latency'));
    this.logs = new Logs(byId('logs'), changed);
    this.client = new ClientPanel(byId('client'), changed);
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
    // In most frames only messages and arcs move.
    const isNew = cluster !== this.cluster || cluster.latest !== this.latest || this.isStale;
    Object.assign(this, { cluster, latest: cluster.latest, isStale: false });
    if (isNew) this.drawState(cluster);
    const reads = this.drawCaption(cluster, now);
    show(byId('slow'), slow);
    const runs = this.ring.drawArcs(cluster, time) && time !== this.time;
    this.time = time;
    const flies = this.flights.draw(this.ring, now);
    if (isNew || this.logsWait) this.logsWait = this.logs.draw(cluster, now);
    const writes = this.client.draw(cluster, now);
    this.timeline.draw(cluster, this.caption);
    this.announcer.draw(cluster, this.trouble, now);
    return runs || flies || this.logsWait || writes || reads || slow;
  }

  drawState(cluster) {
    const leader = cluster.leader();
    const chosen = cluster.members().some((server) => server.id === this.chosen) ? this.chosen
      : leader?.id ?? cluster.members()[0]?.id;
    this.drawHeader(cluster, leader);
    this.drawLinks(cluster.about);
    this.trouble = this.drawTrouble(cluster);
    this.panel.draw(cluster, chosen);
    this.ring.draw(cluster, chosen);
    this.latency.draw(cluster);
    this.drawLengthened(cluster);
    show(byId('latency').querySelector('[data-action=csv]'), Boolean(cluster.gaps));
  }

  drawHeader(cluster, leader) {
    const replicas = cluster.members().filter((server) => cluster.isReplica(server));
    const upOf = (some, noun) => `${some.filter((server) => server.state === 'up').length} of ${plural(some.length, noun)} up`;
    const up = replicas.length === 0 ? upOf(cluster.members(), 'server')
      : `${upOf(cluster.voters(), 'voter')} · ${upOf(replicas, 'read replica')}`;
    const state = `${this.isOld ? 'Last seen: ' : ''}${leader ? `${fullName(leader)} leads term ${leader.term}` : 'No leader'}`;
    const title = cluster.about.title ?? 'Coracle';
    const tab = cluster.about.live ? `${state} · ${title}` : title;
    if (document.title !== tab) document.title = tab;
    setText(byId('title'), title);
    setText(byId('summary'), `${state} · ${up}`);
    set(byId('summary'), 'class', leader && !this.isOld ? 'led' : '');
    const { shortest, longest, heartbeat } = cluster.timing;
    const held = whyNotNext(cluster);
    const release = cluster.about.live && !held && releaseOf(cluster);
    setText(byId('timing'),
      `election timeout ${setting(shortest)}–${setting(longest)} ms · heartbeat ${setting(heartbeat)} ms${release ? ` · release ${release}` : ''}`);
    setText(byId('release'), held);
    show(byId('release'), held !== '');
  }

  drawLengthened(cluster) {
    const patient = cluster.voters().filter(({ state, role, lengthened }) => state === 'up' && role !== 'leader' && lengthened > 0);
    const longest = Math.max(...patient.map(({ lengthened }) => lengthened));
    show(byId('lengthened'), patient.length > 0);
    setText(byId('lengthened'), patient.length === 0 ? '' : 'Heartbeats were late, as under load. That has lengthened the shortest timeout of ' +
      `${namesOf(cluster, patient.map(({ id }) => id))} to ${patient.length > 1 ? 'up to ' : ''}${milliseconds(longest)} ms.`);
  }

  // A live page may hear nothing from its server.
  setOld(isOld) {
    this.isOld = isOld;
    this.isStale = true;
    document.body.classList.toggle('old', isOld);
  }

  // Returns what people have to act on.
  drawTrouble(cluster) {
    const { text = '', lasts } = (!cluster.about.remembered && whyNoLeader(cluster)) || {};
    setText(byId('reason'), text);
    set(byId('reason'), 'class', lasts && 'lasts');
    setText(byId('broken'), cluster.links.size > 0 ? brokenLinks(cluster) : '');
    return lasts && text;
  }

  drawLinks({ links }) {
    if (links === this.links) return;
    this.links = links;
    byId('links').replaceChildren(...(links ?? []).map(({ path, content }) =>
      html('span', {}, html('a', { href: path.replace(/^\/+/, '') }, path), ` ${content}`)));
    show(byId('links'), links?.length > 0);
  }

  // The newest sentence, as a subtitle; the header already says what went wrong. Under load there are
  // many about logs: then it shows one now and then. Returns whether there is one left to show.
  drawCaption(cluster, now) {
    if (cluster.notes === this.notes) return false;
    let newest = cluster.notes;
    while (newest && (newest.about === 'violation' || ASIDE.test(newest.text))) newest = newest.before;
    if (['log', 'client'].includes(newest?.about) && now - this.captioned < READING_MS) return true;
    this.notes = cluster.notes;
    this.captioned = now;
    this.caption = newest;
    setText(byId('caption'), newest?.text ?? (cluster.about.live ? INVITATION : ''));
    return false;
  }

  // Does not wait until people have read the last sentence: they have chosen another moment.
  jump() {
    this.captioned = this.logs.drawn = this.client.drawn = -Infinity;
  }

  save() {
    download('election_trials.csv', csvOf(oldestFirst(this.cluster.gaps)), 'text/csv');
  }
}
