// One server in detail: what it says about itself, and what can be done to it.
import { html, keep, keepHeight, set, setText, show } from './elements.js';
import { knownVote } from './model.js';
import { releasesDiffer } from './release.js';
import { count, fullName, shortName } from './words.js';

// Which actions make sense for a server. The keys are the demo's commands; with `-all`, for each of its links.
function actionsFor(cluster, server) {
  if (server.state === 'down') return { start: 'Start' };
  if (server.state === 'paused') return { resume: 'Resume', kill: 'Kill' };
  const leads = server.role === 'leader';
  const transfer = leads ? 'Hand over' : 'Make it lead';
  const actions = { kill: leads ? 'Kill the leader' : 'Kill', pause: 'Pause', stop: 'Stop', transfer, remove: 'Remove' };
  if (cluster.isReplica(server)) delete actions.transfer;
  const isSlow = cluster.members().some(({ id }) => stateOfLink(cluster, server.id, id) === 'slow');
  if (cluster.members().length > 1) actions[isSlow ? 'heal-all' : 'slow-all'] = isSlow ? 'Fast network' : 'Slow network';
  const stalls = server.stalls ?? [];
  if (!stalls.includes('disk')) actions['stall-disk'] = 'Stall disk';
  if (!stalls.includes('apply')) actions['stall-apply'] = 'Stall apply()';
  if (stalls.length) actions.unstall = 'Unstall';
  return actions;
}

function describe(cluster, server) {
  const vote = cluster.servers.get(server.vote);
  const voted = !server.vote ? 'Has not voted' : !knownVote(server) ? 'Has no vote to give'
    : server.vote === server.id ? 'Voted for itself' : `Voted for ${vote ? shortName(vote) : server.vote}`;
  const votes = cluster.isReplica(server) ? 'A read replica: it counts in no majority' : `${voted} in term ${server.term}`;
  const log = server.last ? `Its log ends with entry ${count(server.last)}` : 'Its log is empty';
  const committed = !server.commit ? ''
    : server.commit === server.last ? ', which is committed' : `; ${count(server.commit)} is committed`;
  const snapshot = server.snapshot ? ` Its snapshot includes entry ${count(server.snapshot)}.` : '';
  const knows = releasesDiffer(cluster) && server.knows ? ` Its program knows release ${server.knows}.` : '';
  const stalls = (server.state === 'up' ? server.stalls ?? [] : [])
    .map((part) => ` Its ${part === 'apply' ? 'apply()' : 'disk'} is stalled.`).join('');
  const holds = server.state !== 'down' && server.holds.length > 16 ? ` Its state: ${server.holds}` : '';  // too long for its log's row
  return `${votes}. ${log}${committed}.${snapshot}${knows}${stalls}${holds}`;
}

// `open`, or what is wrong with it in at least one direction.
function stateOfLink(cluster, a, b) {
  const states = [cluster.link(a, b).state, cluster.link(b, a).state];
  return ['cut', 'slow'].find((state) => states.includes(state)) ?? 'open';
}

export class ServerPanel {
  // `command(text)` sends a command, if the page may do that; `showTasks(id)` asks a live server.
  constructor(box, command, showTasks) {
    this.box = box;
    this.command = command;
    this.showTasks = showTasks;
    [this.title, this.text, this.actions, this.links, , this.tasks] = box.children;
    keepHeight(this.text);
    this.buttons = new Map();
    this.other = this.links.querySelector('select');
    this.options = new Map();
    for (const button of this.links.querySelectorAll('[data-action]')) {
      button.addEventListener('click', () => this.changeLink(button.dataset.action));
    }
  }

  draw(cluster, id) {
    const server = cluster.servers.get(id);
    show(this.box, server !== undefined && server.state !== 'removed' && !cluster.about.remembered);
    if (this.box.hidden) return;
    this.id = id;
    this.leads = server.role === 'leader';
    const state = server.state === 'up' ? server.role : server.state;
    setText(this.title, `${fullName(server)}, ${state}`);
    setText(this.text, describe(cluster, server));
    this.drawActions(cluster, server);
    this.drawLinks(cluster, server);
    this.drawTasks(cluster, server);
  }

  drawActions(cluster, server) {
    const actions = cluster.about.controls ? actionsFor(cluster, server) : {};
    if (cluster.about.live && server.state === 'up') actions.tasks = 'Tasks';
    const keys = Object.keys(actions);
    const focused = this.actions.contains(document.activeElement);
    keep(this.buttons, keys, (action) => this.makeButton(action));
    for (const action of keys) {
      const button = this.buttons.get(action);
      setText(button, actions[action]);
      set(button, 'data-target', server.id);
      set(button, 'class', actions[action] === 'Kill the leader' ? 'main' : null);
      if (this.actions.children[keys.indexOf(action)] !== button) this.actions.append(button);
    }
    // The button that was pressed may be gone: the keyboard goes on with the one in its place.
    if (focused && !this.actions.contains(document.activeElement)) this.actions.firstChild?.focus();
  }

  makeButton(action) {
    const button = html('button', { type: 'button', 'data-action': action });
    button.addEventListener('click', ({ detail: clicks }) => {
      if (clicks > 1) return;  // the first click may have put the opposite action here
      const id = Number(button.dataset.target);
      if (action === 'tasks') this.showTasks(id);
      else if (action === 'transfer' && this.leads) this.command('transfer');
      else if (action.endsWith('-all')) [...this.options.keys()].forEach((other) => this.changeLink(action.slice(0, 4), other));
      else this.command(`${action} ${id}`, id);
    });
    return button;
  }

  // The link to one other server, which is chosen from a list.
  drawLinks(cluster, server) {
    const others = cluster.members().filter((other) => other !== server);
    show(this.links, Boolean(cluster.about.controls));
    if (this.links.hidden) return;
    keep(this.options, others.map((other) => other.id),
      (id) => this.other.appendChild(html('option', { value: id })));
    for (const other of others) {
      const state = stateOfLink(cluster, server.id, other.id);
      setText(this.options.get(other.id), `${fullName(other)}${{ cut: ', cut', slow: ', slow' }[state] ?? ''}`);
    }
    const state = stateOfLink(cluster, server.id, Number(this.other.value));
    for (const button of this.links.querySelectorAll('[data-action]')) {
      button.disabled = others.length === 0 || button.dataset.action === { open: 'heal' }[state] ||
        button.dataset.action === state;
    }
  }

  changeLink(action, other = this.other.value) {
    const delay = action === 'slow' ? ' 50ms' : '';
    this.command(`${action} ${this.id} ${other}${delay}`, this.id);
  }

  // A recording contains the tasks at every moment; a live server is asked for them.
  drawTasks(cluster, server) {
    const lines = cluster.tasks.get(server.id);
    if (lines === this.seenTasks && server.id === this.seenServer) return;
    if (server.id !== this.seenServer || lines) {
      show(this.tasks, lines !== undefined);
      setText(this.tasks.lastElementChild, lines?.join('\n') ?? '');
    }
    this.seenTasks = lines;
    this.seenServer = server.id;
  }

  tell(tasks) {
    show(this.tasks, true);
    this.tasks.open = true;
    setText(this.tasks.lastElementChild, tasks);
  }
}
