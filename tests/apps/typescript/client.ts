// Must pass `tsc --strict` with the types that are generated for `coracle`.
import createClient from 'openapi-fetch';
import type { paths } from './api';

const client = createClient<paths>();

export async function keys(cursor?: string): Promise<string[]> {
  const { data, error } = await client.GET('/list', { params: { query: { cursor } } });
  if (error) throw new Error(error.error.toUpperCase() + error.message.trim());
  const next: string | null = data.cursor;
  return [...Object.keys(data.pairs), ...(next === null ? [] : await keys(next))];
}

export async function write(): Promise<boolean> {
  // @ts-expect-error: the value is missing
  await client.POST('/set', { body: { key: 'a' } });
  // @ts-expect-error: the body is missing
  await client.POST('/set');
  const { data } = await client.POST('/set', { body: { key: 'a', value: '1' } });
  return data ? data.done : false;
}
