// The page of a server, and the files of `elections`, have the causes and times that `elections` prints.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

import { coracle } from './demo.mjs';
import { IDS, serversTest, until } from './servers.mjs';
import { see, seeNo, visit } from './visit.mjs';

const textOf = async (page, selector) => (await page.textContent(selector)).trim();
const printedTimes = (text) => [...text.matchAll(/^ {2}time +([\d.]+) ms/gm)].map((match) => match[1]);

// Stops the leader until it is replaced, and compares the page of another server with `elections`.
async function expectHangOn(servers, link, leader, options) {
  await visit(link, async (page) => {
    await see(page, '#summary', '3 of 3 servers up');
    servers.signal(leader.id, 'SIGSTOP');
    await see(page, '#latency .number', `after server ${leader.id} fell silent`);
    servers.signal(leader.id, 'SIGCONT');
    await see(page, '#latency .number', `after server ${leader.id} did not run`);
    const { why } = await servers.expectAccounts(page);
    await see(page, '#why', why);
    const date = await page.evaluate((text) => Date.parse(text), (await textOf(page, '#why')).split(': ')[0]);
    assert.ok(Math.abs(date - Date.now()) < 150_000, 'the date is by the clock of the browser');
  }, { locale: 'en-US', ...options });
}

serversTest('the page of a stopped leader is old, and then has the real duration', async (servers) => {
  const leader = await servers.startAll();
  await visit(servers.link(leader.id), async (page) => {
    await see(page, '#summary', '3 of 3 servers up');
    servers.signal(leader.id, 'SIGSTOP');
    await see(page, '#connection:not([hidden])', 'this picture is old');
    await see(page, '#summary', 'Last seen: ');
    assert.equal(await textOf(page, '#player output'), 'old');
    assert.doesNotMatch(await textOf(page, '#connection'), /demo/);
    await servers.leader(leader.term, leader.others);
    servers.signal(leader.id, 'SIGCONT');
    await see(page, '#connection[hidden]');
    assert.equal((await servers.expectAccounts(page)).cause, 'paused');
    assert.doesNotMatch(await textOf(page, '#timeline'), /no longer answers/);
  });
});

serversTest('a stopped leader has the time and the phases of `elections`', async (servers) => {
  const leader = await servers.startAll();
  await visit(servers.link(leader.others[0]), async (page) => {
    await see(page, '#summary', '3 of 3 servers up');
    servers.signal(leader.id, 'SIGSTOP');
    const account = await servers.expectAccounts(page, leader.others);
    assert.equal(account.cause, 'silent');
    const printed = printedTimes(servers.command(['elections', '--timeout', '2s'], leader.others));
    assert.equal((await textOf(page, '#latency .number b')).replace(',', ''), printed.at(-1));
    assert.match(await textOf(page, '#phases li'), /^noticing [\d,]{3,} ms$/);
    await see(page, '#latency [data-series=silent] td:nth-child(2)', /^1$/);
    await see(page, '#latency .dots.silent');
  });
});

serversTest('a page that is opened after incidents has them, each by its cause', async (servers) => {
  const first = await servers.startAll();
  await servers.end(first.id);
  const second = await servers.leader(first.term, first.others);
  servers.command(['transfer', '--timeout', '100s'], first.others);
  await servers.leader(second.term, first.others);
  await visit(servers.link(second.id), async (page) => {
    await see(page, '#latency .number', `after server ${second.id} handed over`);
    await servers.expectAccounts(page, first.others);
    for (const series of ['killed', 'handover']) {
      await see(page, `#latency [data-series=${series}] td:nth-child(2)`, /^1$/);
      await see(page, `#latency .dots.${series}`);
    }
  });
});

serversTest('behind a proxy with a path prefix', async (servers) => {
  const leader = await servers.startAll();
  const proxy = createServer((asked, answer) => {
    if (!asked.url.startsWith('/db/one/')) return answer.writeHead(404).end();
    const passed = request(servers.link(leader.others[0]) + asked.url.slice('/db/one/'.length),
      (got) => got.on('error', () => answer.destroy()).pipe(answer.writeHead(got.statusCode, got.headers)));
    answer.on('close', () => passed.destroy());
    return passed.on('error', () => answer.destroy()).end();
  }).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  try {
    await expectHangOn(servers, `http://127.0.0.1:${proxy.address().port}/db/one/`, leader);
  } finally {
    proxy.close().closeAllConnections();
  }
});

serversTest('with TLS', async (servers) => {
  const folder = join(servers.folder, 'tls');
  coracle('certificates', folder, '--server', 'all', '--client', 'operator');
  servers.flags.push('--tls', join(folder, 'all'));
  Object.assign(servers, { scheme: 'https', clientFlags: ['--tls', join(folder, 'operator')] });
  const leader = await servers.startAll();
  await expectHangOn(servers, servers.link(leader.others[0]), leader, { ignoreHTTPSErrors: true });
});

serversTest('with clocks that differ by minutes', async (servers) => {
  const shim = join(process.env.CORACLE, '../../tests/page/libother_date.so');
  const ahead = { 1: '300', 2: '-420', 3: '600' };
  const leader = await servers.startAll((id) => ({ env: { LD_PRELOAD: shim, SECONDS_AHEAD: ahead[id] } }));
  assert.match(servers.command(['elections']), /The clock of server 2 is 4[12]\d.\d s behind/);
  await expectHangOn(servers, servers.link(leader.others[0]), leader);
});

serversTest('with a server of 0.5', async (servers) => {
  const program = execFileSync('tests/releases/build', ['0.5.0'], { encoding: 'utf8' }).trim();
  await servers.startAll(() => ({ program }));
  for (const id of [1, 2]) {
    await servers.end(id, 'SIGTERM');
    servers.start(id);
    await servers.untilServed(id);
  }
  servers.command(['transfer', '3', '--timeout', '100s']);
  await expectHangOn(servers, servers.link(1), { id: 3 });
});

serversTest('the file of `elections` says what its text says', async (servers) => {
  const first = await servers.startAll();
  servers.start(4, { flags: ['--auto-join', 'learner'] });
  await until(() => /member=4 .*role=learner/.test(servers.command(['members'])));
  servers.command(['transfer']);
  const second = await servers.leader(first.term);
  for (const id of second.others) servers.signal(id, 'SIGSTOP');
  await until(() => servers.accounts([second.id]).at(-1).cause === 'lost_majority');
  for (const id of second.others) servers.signal(id, 'SIGCONT');
  const third = await servers.leader(second.term);
  const silent = third.others.find((id) => id !== second.id);
  servers.signal(silent, 'SIGSTOP');
  const file = join(servers.folder, 'elections.html');
  const text = servers.command(['elections', '--html', file, '--timeout', '2s'], IDS);

  await visit(`${pathToFileURL(file)}#t=0`, async (page) => {
    await see(page, '#notes', text.match(new RegExp(`^Server ${silent} does not answer.*`, 'm'))[0]);
    const seen = new Set();
    const end = Number(await page.getAttribute('#player input', 'max'));
    for (let time = 0; time < end + 100; time += 100) {
      await page.evaluate((to) => { location.hash = `t=${to}`; }, time);
      await page.waitForFunction((to) => document.querySelector('#player input').value >= to, Math.min(time, end) - 1);
      const [why, number] = await page.locator('#explanation, #latency .number').allTextContents();
      assert.doesNotMatch(number, /cut off/);
      if (/reached no majority/.test(why)) assert.doesNotMatch(number, /handed over/);
      if (/^\d/.test(number)) seen.add(number.split(' ')[0].replace(',', ''));
    }
    assert.deepEqual([...seen], printedTimes(text));
    await see(page, '#summary', '1 of 1 read replica up');
    await see(page, '.server[data-server="4"]', 'read replica');
    await seeNo(page, '.server[data-server="4"][data-state=unknown]');
  });
});

serversTest('a page that is opened during an outage has its cause', async (servers) => {
  const leader = await servers.startAll();
  for (const id of leader.others) await servers.end(id);
  const { why } = await until(() => servers.accounts([leader.id]).find(({ cause }) => cause === 'lost_majority'));
  await visit(servers.link(leader.id), async (page) => {
    await see(page, '#latency .number', `No leader yet after server ${leader.id} lost its majority`);
    await see(page, '#why', why);
    await see(page, `.server[data-server="${leader.id}"]`, `voted ${leader.id}`);
    for (const id of leader.others) servers.start(id);
    await servers.expectAccounts(page);
    await seeNo(page, '#latency .number', 'No leader yet');
  });
});

serversTest('a server of another cluster is no member, at whatever address', async (servers) => {
  const { others: [own, other] } = await servers.startAll();
  await servers.end(other);
  servers.start(other, { listed: [other], data: 'stranger' });
  await servers.leader(0, [other]);
  await visit(servers.link(own), async (page) => {
    await see(page, '#summary', '2 of 3 servers up');
    await page.waitForTimeout(1000);
    assert.match(await textOf(page, '#summary'), /2 of 3 servers up/);
  });
});

serversTest('the file of `elections` shows a leader that was removed since', async (servers) => {
  const first = await servers.startAll();
  servers.command(['remove', String(first.id), '--timeout', '100s']);
  await servers.end(first.id);
  await servers.leader(first.term, first.others);
  const file = join(servers.folder, 'elections.html');
  servers.command(['elections', '--html', file], first.others);
  await visit(`${pathToFileURL(file)}#t=1100`, (page) => see(page, '#summary', `Server ${first.id} leads`));
});
