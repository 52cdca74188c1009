// bridge_main.js [ORIGIN]: answers the lines of bridge.py; with the origin of a server for the source
// tree, from Chromium.
import { createInterface } from 'node:readline';

import * as library from '../../clients/javascript/node.js';
import { handle } from './bridge.js';

async function inChromium(origin) {
  const { startChromium } = await import('../page/browser/chromium.mjs');
  const browser = await startChromium();
  const page = await browser.newPage({ ignoreHTTPSErrors: true });
  await page.goto(`${origin}/clients/`);
  const answer = (text) => page.evaluate(async (line) => (await import('/tests/clients/bridge.js'))
    .handle(await import('/clients/javascript/browser.js'), line), text);
  return { answer, close: () => browser.close() };
}

const { answer, close } = process.argv[2]
  ? await inChromium(process.argv[2]) : { answer: (line) => handle(library, line) };
process.on('warning', (warning) => { throw warning; });
console.log('ready');
for await (const line of createInterface({ input: process.stdin })) answer(line).then(console.log, () => {});
await close?.();
process.exit();
