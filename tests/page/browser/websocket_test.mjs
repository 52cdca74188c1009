// WebSockets, forms and cookies in a browser. tests/net/http/programs_test.py runs this, with the ADDRESSES of
// tests/net/http/http_partner.cc and of an nginx in front of it.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { on } from 'node:events';
import { resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';

import { PATIENCE_MS, startChromium } from './chromium.mjs';

async function visit(browser, url) {
  const page = await browser.newPage();
  page.setDefaultTimeout(PATIENCE_MS);
  await page.goto(url);
  return page;
}

// Returns the address that it logs after `key`.
async function startExample(context, name, flags, key) {
  const server = spawn(resolve(process.env.CORACLE, '../../../apps', name), ['127.0.0.1:0', ...flags]);
  context.after(() => server.kill('SIGKILL'));
  for await (const [line] of on(createInterface(server.stderr), 'line')) {
    if (line.includes(key)) return line.split(key)[1];
  }
}

const echo = (url) => new Promise((done) => {
  const text = 'ü😀 '.repeat(300_000);
  const socket = new WebSocket(url);
  socket.onopen = () => socket.send(text);
  socket.onmessage = ({ data }) => socket.close(data === text && socket.extensions ? 4000 : 4001);
  socket.onclose = ({ code, wasClean }) => done([code, wasClean]);
});

async function sendForms() {
  await fetch('/form', { method: 'POST', body: new URLSearchParams({ a: '1; ü' }) });
  const body = new FormData();
  body.append('f', new File(['text'], '"ü".txt'));
  return await (await fetch('/form', { method: 'POST', body })).text() + document.cookie;
}

test('pages use the WebSockets and forms of their own origin, and the examples', async (context) => {
  const browser = await startChromium();
  context.after(() => browser.close());
  const addresses = process.env.ADDRESSES.split(' ');
  const example = await startExample(context, 'websocket_echo', [], 'address=');
  for (const own of addresses) {
    const page = await visit(browser, `http://${own}/waiting`);
    for (const to of [...addresses, example]) {
      assert.deepEqual(await page.evaluate(echo, `ws://${to}/ws`), [own, example].includes(to) ? [4000, true] : [1006, false]);
    }
    assert.equal(await page.evaluate(sendForms), '1; ü|f"ü".txt=text');
  }

  const chat = await startExample(context, 'chat_server', ['--page', '127.0.0.1:0'], 'url=');
  const [first, second] = [await visit(browser, chat), await visit(browser, chat)];
  const say = async (page, text) => {
    await page.fill('input', text);
    await page.press('input', 'Enter');
  };
  await say(first, 'one');
  await first.getByText('welcome').waitFor();
  await say(second, 'two');
  await say(second, '<b>ü</b>');
  await first.getByText('<b>ü</b>').waitFor();
});
