// A client that keeps sending on one connection during an action, and reports every unexpected response.

import { get, KeptConnection } from './answers.ts';

/** Returns `status body` for each response whose status is not 200, in order. Rejects if the connection is cut. */
export async function badAnswers(port: number, during: () => Promise<void>, target = '/'): Promise<string[]> {
  await using connection = new KeptConnection(port);
  const found: string[] = [];
  let acting = true;
  const asking = (async () => {
    for (let last = false; !last;) {
      last = !acting;
      const { status, body } = await connection.ask(get(target));
      if (status !== 200) found.push(`${status} ${body}`);
    }
  })();
  try {
    await during();
  } finally {
    acting = false;
    await asking;
  }
  return found;
}
