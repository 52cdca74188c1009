// Lets the tests in Python call the client for JavaScript, in Node.js or in a page: see bridge.py.
import { parseJson, printJson } from '../../clients/javascript/src/json.js';

const objects = [];
const keep = (object) => objects.push(object) - 1;
const mark = () => `mark${Math.random().toString(16).slice(2)}`;

const actionsOf = ({ Client }) => ({
  client: (servers, options) => keep(new Client(servers ?? undefined, options)),
  get: (id, name) => objects[id][name],
  invoke: (id, name, ...values) => objects[id][name](...values),
  async watch(id, options) {
    const watch = await objects[id].watch(options);
    return [keep(watch), keep(watch[Symbol.asyncIterator]())];
  },
  lock: (id, name, options) => new Promise((entered, failed) => {
    const ended = objects[id].lock(name, (lease) => new Promise((leave) => {
      entered([keep(lease), keep({ leave: () => { leave(); return ended; } })]);
    }), options);
    ended.catch(failed);
  }),
  waitForStop: (id, span) => new Promise((wake) => {
    const { signal } = objects[id];
    signal.addEventListener('abort', () => wake(true));
    setTimeout(() => wake(signal.aborted), signal.aborted ? 0 : span);
  }),
  async abortCall(id, name) {
    const signal = AbortSignal.timeout(100);
    const call = () => objects[id].call(name, {}, { signal }).catch((error) => error === signal.reason);
    return (await Promise.all(Array.from({ length: 100 }, call))).every(Boolean);
  },
});

export async function handle(library, line) {
  const [id, action, ...values] = parseJson(line, mark);
  try {
    return printJson({ id, result: await actionsOf(library)[action](...values) }, mark);
  } catch ({ name, message, code, status, applied }) {
    return printJson({ id, error: { name, message, code, status, applied } }, mark);
  }
}
