// `coracle serve --http` offers the same page, but nobody can change anything there.
import assert from 'node:assert/strict';

import { serversTest } from './servers.mjs';
import { choose, see, seeLeader, seeNo, visit } from './visit.mjs';

serversTest('the page of a server shows its cluster, without controls', async (servers) => {
  const { others: [own, other] } = await servers.startAll();
  await visit(servers.link(own), async (page) => {
    await seeLeader(page);
    await see(page, '#summary', '3 of 3 servers up');
    await see(page, '[data-action=tasks]');
    const controls = '#console, #timeouts, #trials, #locked, [data-command], [data-action=kill], [data-action=cut]';
    assert.equal(await page.locator(controls).locator('visible=true').count(), 0);
    servers.command(['set', 'secret', 'secret']);
    await see(page, '.cell[title^="Entry 5 "][data-stage=applied]');
    assert.doesNotMatch(await page.content(), /secret/);
    const answer = await fetch(new URL('command', servers.link(own)), { method: 'POST', body: 'kill 1' });
    assert.equal(answer.ok, false);

    await servers.end(other);
    await see(page, '#caption', `Server ${other} no longer answers.`);
    servers.start(other);
    await see(page, '#timeline', `Server ${other} answers again.`);
    await see(page, '#caption', `Server ${other} has caught up.`);
  });
});

serversTest('the page says whom the next release waits for', async (servers) => {
  await servers.startAll((id) => ({ flags: id === 3 ? ['--keep-release', '1'] : [] }));
  await visit(servers.link(1), async (page) => {
    await see(page, '#release:not([hidden])', 'The cluster works by release 1, and goes on to release 5 ' +
      'once server 3 runs without --keep-release.');
    await see(page, '#server p', 'Its program knows release 5.');

    await servers.end(3);
    servers.start(3);
    await see(page, '#timing', 'release 5');
    await see(page, '#release[hidden]');
    await see(page, '#caption, #timeline li[data-about=members]',
      'From the next entry on, server 1 works by the rules of release 5.');
  });
});

serversTest('the page counts a read replica apart, dead or alive', async (servers) => {
  const replica = { flags: ['--auto-join', 'learner'] };
  await servers.startAll();
  servers.start(4, replica);
  await visit(servers.link(1), async (page) => {
    await see(page, '#summary', '3 of 3 voters up · 1 of 1 read replica up');
    await choose(page, 4);
    await see(page, '#server p', 'A read replica: it counts in no majority.');
    await servers.end(4);
    await see(page, '#summary', '3 of 3 voters up · 0 of 1 read replica up');
    await see(page, '.server[data-server="4"][data-state=down]', 'read replica');

    servers.start(4, replica);
    await Promise.all([2, 3].map((id) => servers.end(id)));
    await see(page, '#summary', 'No leader · 1 of 3 voters up · 1 of 1 read replica up');
    await see(page, '#reason', 'needs two connected voters');
    await page.waitForFunction(() => document.querySelectorAll('.arc:not(.none)').length === 1);
  });
});

serversTest('a removed server is gone, although --members names it', async (servers) => {
  await servers.startAll();
  servers.start(4, { flags: ['--auto-join', 'voter'] });
  await visit(servers.link(2), (page) => see(page, '.server[data-server="4"] .role', 'follows'));
  servers.command(['remove', '3', '--timeout', '100s']);
  await servers.end(3);
  await servers.end(1, 'SIGTERM');
  servers.start(1);
  await servers.untilServed(1);
  await visit(servers.link(1), async (page) => {
    await see(page, '#summary', '3 of 3 servers up');
    await seeNo(page, '.server[data-server="3"]');
  });
});

serversTest('a server that has moved is up without a reload', async (servers) => {
  const { others: [own, other] } = await servers.startAll();
  await visit(servers.link(own), async (page) => {
    await see(page, '#summary', '3 of 3 servers up');
    await servers.end(other, 'SIGTERM');
    await see(page, '#summary', '2 of 3 servers up');
    servers.hosts.set(other, servers.host(9));
    servers.start(other);
    servers.command(['add', String(other), `${servers.host(other)}:7101`, '--timeout', '100s']);
    await see(page, '#summary', '3 of 3 servers up');
    await choose(page, other);
    await page.click('[data-action=tasks]');
    await see(page, '#server details pre', /^main /);
  });
});
