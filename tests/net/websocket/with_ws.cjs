// with_ws.cjs URL: checks an echo server with npm's ws. Without a URL, it is such a server.
const assert = require('node:assert/strict');
const { randomBytes } = require('node:crypto');
const { once } = require('node:events');
const { WebSocket, WebSocketServer } = require('ws');

async function check(url, perMessageDeflate) {
  const socket = new WebSocket(url, ['other', 'echo'], { perMessageDeflate });
  await once(socket, 'open');
  assert.deepEqual([socket.protocol, socket.extensions !== ''], ['echo', perMessageDeflate]);
  for (const half of ['', 'ü😀', 'text '.repeat(500_000), randomBytes(70_000)]) {
    socket.send(half, { fin: false });
    socket.ping('between');
    assert.equal(String(await once(socket, 'pong')), 'between');
    socket.send(half);
    const [data, isBinary] = await once(socket, 'message');
    assert(data.equals(Buffer.concat([Buffer.from(half), Buffer.from(half)])));
    assert.equal(isBinary, typeof half !== 'string');
  }
  socket.close(4000, 'bye');
  console.log(String(await once(socket, 'close')));
}

const url = process.argv[2];
if (url) {
  check(url, false).then(() => check(url, true));
} else {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0, perMessageDeflate: true });
  server.on('listening', () => console.log(`port=${server.address().port}`));
  server.on('connection', (socket) => {
    socket.on('message', (data, binary) => socket.send(data, { binary }));
    socket.on('close', (code) => console.log(`${code} ${socket.extensions}`));
  });
}
