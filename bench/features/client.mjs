// Prints the CPU time of the client and of node:http for each round, in microseconds (clients.py).
//
//   node client.mjs ROUNDS calls ADDRESS BYTES TIMES
//   node client.mjs ROUNDS events ADDRESS POSITION COUNT
import { once } from 'node:events';
import http from 'node:http';
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';

import { Client } from '../../clients/javascript/node.js';

const [rounds, what, address, given, times] = process.argv.slice(2);
const count = Number(times);
const client = new Client(address, { tls: false });
const agent = new http.Agent({ keepAlive: true });

/**
 * @param {string} path
 * @param {string} [body]
 * @returns {Promise<http.IncomingMessage>}
 */
async function ask(path, body) {
  const request = http.request(`http://${address}${path}`, {
    agent, method: body ? 'POST' : 'GET', headers: { 'Content-Type': 'application/json' },
  });
  return (await once(request.end(body), 'response'))[0];
}

function calls() {
  const fields = { key: 'key', value: 'v'.repeat(Number(given)) };
  return [
    async () => { for (let i = 0; i < count; i++) await client.call('set', fields); },
    async () => { for (let i = 0; i < count; i++) await json(await ask('/set', JSON.stringify(fields))); },
  ];
}

function events() {
  return [
    async () => {
      const all = [];
      for await (const event of await client.watch({ after: given })) {
        if (all.push(event) === count) break;
      }
    },
    async () => {
      const all = [];
      const input = await ask(`/events?after=${given}`);
      for await (const line of createInterface({ input })) {
        if (line.startsWith('data: ') && all.push(JSON.parse(line.slice(6))) === count) break;
      }
      input.destroy();
    },
  ];
}

/** @param {() => Promise<void>} work */
async function cost(work) {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / count;
}

const [ours, bare] = what === 'calls' ? calls() : events();
const taken = [];
const WARM_UP_ROUNDS = 3; // for the compiler
for (let round = -WARM_UP_ROUNDS; round < Number(rounds); round++) taken.push([await cost(ours), await cost(bare)]);
console.log(JSON.stringify(taken.slice(WARM_UP_ROUNDS)));
client.close();
agent.destroy();
