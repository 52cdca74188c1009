// `coracle serve --http` offers the same page, but nobody can change anything there.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { coracle } from './demo.mjs';
import { choose, see, seeLeader, visit } from './visit.mjs';

// Three servers. Each has its own loopback address, so that the ports are free.
// `more(id)` returns further flags of a server.
function startServers(folder, more = () => []) {
  const address = (id) => `127.${100 + (process.pid >> 8) % 90}.${process.pid % 256}.${id}`;
  const members = (own) => [...new Set([1, 2, 3, own])].map((id) => `${id}=${address(id)}:7101`).join();
  const start = (id) => spawn(process.env.CORACLE, ['serve', '--id', id, '--members', members(id), '--data',
    join(folder, String(id)), '--http', `${address(id)}:8080`, '--log', 'warn', ...more(id)], { stdio: 'inherit' });
  const servers = [1, 2, 3].map(start);
  return { servers, start, links: [1, 2, 3].map((id) => `http://${address(id)}:8080/`) };
}

test('the page of a server shows its cluster, without controls', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'coracle-page-'));
  const { servers, links } = startServers(folder);
  try {
    await untilServed(links[0]);
    await visit(links[0], async (page) => {
      const leader = await seeLeader(page);
      await see(page, '#summary', '3 of 3 servers up');
      await see(page, '[data-action=tasks]');
      const controls = '#console, #timeouts, [data-command], [data-action=kill], [data-action=cut]';
      assert.equal(await page.locator(controls).locator('visible=true').count(), 0);
      coracle('set', '--servers', `${new URL(links[0]).hostname}:7101`, 'secret', 'secret');
      await see(page, '.cell[title^="Entry 3 "][data-stage=applied]');
      assert.doesNotMatch(await page.content(), /secret/);
      const answer = await fetch(new URL('command', links[0]), { method: 'POST', body: 'kill 1' });
      assert.equal(answer.ok, false);

      if (leader.id === 1) return;  // its page ends with it
      servers[leader.id - 1].kill('SIGKILL');
      await seeLeader(page, leader.term);
    });
  } finally {
    await Promise.all(servers.map(end));
    rmSync(folder, { recursive: true });
  }
});

test('the page says whom the next release waits for', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'coracle-page-'));
  let kept = ['--keep-release', '1'];
  const { servers, start, links } = startServers(folder, (id) => (id === 3 ? kept : []));
  try {
    await untilServed(links[0]);
    await visit(links[0], async (page) => {
      await see(page, '#release:not([hidden])', 'The cluster works by release 1, and goes on to release 5 ' +
        'once server 3 runs without --keep-release.');
      await see(page, '#server p', 'Its program knows release 5.');

      await end(servers[2]);
      kept = [];
      servers[2] = start(3);
      await see(page, '#timing', 'release 5');
      await see(page, '#release[hidden]');
      await see(page, '#caption, #timeline li[data-about=members]',
        'From the next entry on, server 1 works by the rules of release 5.');
    });
  } finally {
    await Promise.all(servers.map(end));
    rmSync(folder, { recursive: true });
  }
});

test('the page counts a read replica apart, dead or alive', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'coracle-page-'));
  const { servers, start, links } = startServers(folder, (id) => (id === 4 ? ['--auto-join', 'learner'] : []));
  servers.push(start(4));
  try {
    await untilServed(links[0]);
    await visit(links[0], async (page) => {
      await see(page, '#summary', '3 of 3 voters up · 1 of 1 read replica up');
      await choose(page, 4);
      await see(page, '#server p', 'A read replica: it counts in no majority.');
      await end(servers[3]);
      await see(page, '#summary', '3 of 3 voters up · 0 of 1 read replica up');
      await see(page, '.server[data-server="4"][data-state=down]', 'read replica');

      servers[3] = start(4);
      await Promise.all([servers[1], servers[2]].map(end));
      await see(page, '#summary', 'No leader · 1 of 3 voters up · 1 of 1 read replica up');
      await see(page, '#reason', 'needs two connected voters');
      await page.waitForFunction(() => document.querySelectorAll('.arc:not(.none)').length === 1);
    });
  } finally {
    await Promise.all(servers.map(end));
    rmSync(folder, { recursive: true });
  }
});

async function end(server) {
  if (server.exitCode !== null || server.signalCode) return;
  server.kill('SIGKILL');
  await once(server, 'exit');
}

async function untilServed(link) {
  for (;;) {
    try {
      return await fetch(link);
    } catch {
      await new Promise(setImmediate);  // refused: the server has not started yet
    }
  }
}
