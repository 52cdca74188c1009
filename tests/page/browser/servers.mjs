// Real servers of `coracle serve --http`, and what `coracle elections` says about them.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import { PATIENCE_MS } from './chromium.mjs';
import { coracle } from './demo.mjs';

export const IDS = [1, 2, 3];

// Each server has its own loopback address, so that the ports are free.
const loopback = (id) => `127.${100 + (process.pid >> 8) % 90}.${process.pid % 256}.${id}`;

export async function until(holds) {
  for (const end = Date.now() + PATIENCE_MS; ; await sleep(50)) {
    const found = await holds();
    if (found) return found;
    assert.ok(Date.now() < end, `never: ${holds}`);
  }
}

export class Servers {
  constructor() {
    this.folder = mkdtempSync(join(tmpdir(), 'coracle-page-'));
    this.processes = new Map();
    this.hosts = new Map();
    this.flags = ['--election-timeout', '500-1000ms'];  // of every server; machines are busy
    this.clientFlags = [];
    this.scheme = 'http';
  }

  host(id) {
    return this.hosts.get(id) ?? loopback(id);
  }

  link(id) {
    return `${this.scheme}://${this.host(id)}:8080/`;
  }

  // `before` are the words in front of the program.
  start(id, { flags = [], program = process.env.CORACLE, before = [], env = {}, listed = IDS, data = id } = {}) {
    const members = [...new Set([...listed, id])].map((each) => `${each}=${this.host(each)}:7101`).join();
    const [first, ...words] = [...before, program, 'serve', '--id', id, '--members', members, '--data',
      join(this.folder, String(data)), '--http', `${this.host(id)}:8080`, '--log', 'warn', ...this.flags, ...flags];
    this.processes.set(id, spawn(first, words, { stdio: 'inherit', env: { ...process.env, ...env } }));
  }

  // `optionsOf(id)` returns the options of start(). Returns the leader.
  async startAll(optionsOf = () => ({})) {
    for (const id of IDS) this.start(id, optionsOf(id));
    for (const id of IDS) await this.untilServed(id);
    return this.leader();
  }

  untilServed(id) {
    return until(() => new Promise((resolve) => {
      const socket = connect(8080, this.host(id), () => resolve(socket.destroy()));
      socket.on('error', () => resolve(false));
    }));
  }

  signal(id, name) {
    this.processes.get(id).kill(name);
  }

  async end(id, signal = 'SIGKILL') {
    const server = this.processes.get(id);
    if (server.exitCode !== null || server.signalCode) return;
    server.kill(signal);
    await once(server, 'exit');
  }

  command(words, ids = IDS) {
    return coracle(...words, '--servers', ids.map((id) => `${this.host(id)}:7101`).join(), ...this.clientFlags);
  }

  accounts(ids = IDS) {
    return JSON.parse(this.command(['elections', '--json', '-', '--timeout', '3s'], ids)).elections;
  }

  // Waits until a term after `term` has a leader that has committed.
  async leader(term = 0, ids = IDS) {
    this.command(['set', 'x', '1', '--timeout', '100s'], ids);
    const last = await until(() => this.accounts(ids).findLast((account) => account.new_term > term));
    return { id: last.new_leader, term: last.new_term, others: IDS.filter((id) => id !== last.new_leader) };
  }

  // Waits until the page has the causes and times of `elections`, and returns its last account.
  async expectAccounts(page, ids = IDS) {
    let shown, told, accounts;
    const agree = async () => {
      accounts = this.accounts(ids).filter(({ cause, new_term: term }) => term && cause !== 'first');
      const sum = (phases) => Object.values(phases).reduce((all, ms) => all + ms, 0);
      told = accounts.map(({ cause, milliseconds }) => [cause, sum(milliseconds)]);
      const rows = (await csvOf(page)).trim().split('\n').slice(1).map((row) => row.split(','));
      shown = rows.map(([, , elapsed, , cause]) => [cause, Number(elapsed)]);
      return told.length > 0 && told.length === shown.length &&
        told.every(([cause, ms], i) => cause === shown[i][0] && Math.abs(ms - shown[i][1]) < 0.01);
    };
    await until(agree).catch(() => assert.deepEqual(shown, told));
    return accounts.at(-1);
  }
}

async function csvOf(page) {
  const [download] = await Promise.all([page.waitForEvent('download'), page.click('text="Export CSV"')]);
  return readFileSync(await download.path(), 'utf8');
}

// A test with servers of its own, which it starts.
export function serversTest(title, use) {
  test(title, async () => {
    const servers = new Servers();
    try {
      await use(servers);
    } finally {
      for (const id of servers.processes.keys()) await servers.end(id);
      rmSync(servers.folder, { recursive: true });
    }
  });
}
