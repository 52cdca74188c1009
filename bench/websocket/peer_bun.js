// An echo, and a broadcast with the topics that are built into Bun.
const server = Bun.serve({
  hostname: '127.0.0.1',
  port: 0,
  fetch(request) {
    server.upgrade(request, { data: { isEcho: request.url.endsWith('/echo') } });
  },
  websocket: {
    open(socket) {
      if (!socket.data.isEcho) socket.subscribe('all');
    },
    message(socket, message) {
      if (socket.data.isEcho) socket.send(message);
      else server.publish('all', message);
    },
  },
});
console.log(`port=${server.port}`);
