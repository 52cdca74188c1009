// A real cut of the network. `run` starts this file in namespaces of its own, where it is root.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';

import { IDS, serversTest } from './servers.mjs';
import { see, visit } from './visit.mjs';

const shell = (line) => execFileSync('sh', ['-ec', line]);

serversTest('the pages on both sides of a pulled cable', async (servers) => {
  shell('ip link set lo up; ip link add hub type bridge; ip address add 10.0.0.254/24 dev hub; ip link set hub up');
  const machines = new Map();
  const on = (id) => ['nsenter', '--net', '--target', machines.get(id).pid];
  try {
    for (const id of IDS) {
      machines.set(id, spawn('unshare', ['--net', 'sh', '-c', 'echo; exec cat']));
      await once(machines.get(id).stdout, 'data');
      const ip = `${on(id).join(' ')} ip`;
      shell(`ip link add cable${id} type veth peer eth0 netns ${machines.get(id).pid}
        ip link set cable${id} master hub up
        ${ip} address add 10.0.0.${id}/24 dev eth0; ${ip} link set eth0 up; ${ip} link set lo up`);
      servers.hosts.set(id, `10.0.0.${id}`);
    }
    const leader = await servers.startAll((id) => ({ before: on(id), flags: ['--insecure'] }));
    await visit(servers.link(leader.others[0]), (near) => visit(servers.link(leader.id), async (far) => {
      for (const page of [near, far]) await see(page, '#summary', '3 of 3 servers up');
      shell(`ip link set cable${leader.id} nomaster`);
      await see(near, '#latency .number', `after server ${leader.id} was unreachable`);
      assert.equal((await servers.expectAccounts(near, leader.others)).cause, 'unreachable');
      await see(near, '#latency [data-series=cut] td:nth-child(2)', /^1$/);
      await see(far, '#connection:not([hidden])', 'this picture is old');

      shell(`ip link set cable${leader.id} master hub`);
      for (const page of [near, far]) {
        await see(page, '#latency .number', `after server ${leader.id} lost its majority`);
        assert.equal((await servers.expectAccounts(page)).cause, 'lost_majority');
      }
    }, { mayLoseConnection: true }));
  } finally {
    for (const machine of machines.values()) machine.kill();
  }
});
