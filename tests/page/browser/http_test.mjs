// An HttpServer in front of a browser. Here CORACLE is tests/net/http/http_partner.cc.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';

import { PATIENCE_MS, startChromium } from './chromium.mjs';

async function awaitHandlers(url, count) {
  const deadline = Date.now() + PATIENCE_MS;
  while (await (await fetch(`${url}/waiting`)).text() !== String(count)) {
    assert(Date.now() < deadline, `${count} handlers should wait`);
    await pause(50);
  }
}

test('a page of another site sees answers and errors, and its handlers end with its tab', async () => {
  const browser = await startChromium();
  const server = spawn(process.env.CORACLE, ['serve', 'none'], { stdio: ['ignore', 'pipe', 'inherit'] });
  try {
    const [port] = String(await once(server.stdout, 'data')).match(/\d+/);
    const url = `http://127.0.0.1:${port}`;
    const page = await browser.newPage();
    await page.goto(`http://localhost:${port}/waiting`, { timeout: PATIENCE_MS });
    const put = (path, bytes) => page.evaluate(
      async ([to, size]) => (await fetch(to, { method: 'PUT', body: 'x'.repeat(size) })).status, [url + path, bytes]);
    assert.equal(await put('/echo', 1), 200);
    assert.equal(await put('/none', 1), 404);
    assert.equal(await put('/echo', 5_000_000), 413);

    const event = await page.evaluate((to) => new Promise((resolve, reject) => {
      fetch(`${to}/poll`);
      Object.assign(new EventSource(`${to}/events`), { onmessage: ({ data }) => resolve(data), onerror: reject });
    }), url);
    assert.equal(event, 'hello');
    await awaitHandlers(url, 2);
    await page.close();
    await awaitHandlers(url, 0);
  } finally {
    server.kill('SIGKILL');
    await browser.close();
  }
});
