// Must pass `tsc --strict` with the installed package.
import { Client, CoracleError, type Lease, Refused } from 'coracle-client';

const store = new Client(['a:8101'], { token: async () => 'secret', timeout: 5000 });
const state = await store.read<{ more: boolean }>('list', {}, { maxAge: 100 });
for await (const { value } of await store.watch<{ kind: string }>({ after: state.position })) value.kind.trim();
export const token: number | bigint = await store.lock('job', (lease: Lease) => lease.token);
export const isSafe = (error: unknown) => error instanceof Refused || (error instanceof CoracleError && !error.applied);
// @ts-expect-error: an option is misspelled
await store.call('set', {}, { timout: 1 });
