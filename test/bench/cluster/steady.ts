// A client that sends requests continuously and records what it sees during an outage of another component.

import { setTimeout as sleep } from 'node:timers/promises';
import { get, KeptConnection } from '#test/support/clients/answers.ts';

export class SteadyClient implements AsyncDisposable {
  sent = 0;
  failed = 0;
  firstFault = '';
  private over = false;
  private readonly running: Promise<void>;

  constructor(port: number, hosts: readonly string[]) {
    this.running = this.run(port, hosts);
  }

  /** No request is in flight afterwards, so the counts are final. */
  async end(): Promise<void> {
    this.over = true;
    await this.running;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.end();
  }

  private async run(port: number, hosts: readonly string[]): Promise<void> {
    for (let connection = new KeptConnection(port); ;) {
      if (this.over) return connection[Symbol.asyncDispose]();
      const host = hosts[this.sent++ % hosts.length] ?? '';
      const status = await connection.ask(get('/', host)).then(
        (answer) => String(answer.status),
        (error: unknown) => String(error),
      );
      if (status !== '200') {
        this.failed++;
        if (this.firstFault === '') this.firstFault = `${host}: ${status}`;
        await connection[Symbol.asyncDispose]();
        connection = new KeptConnection(port);
      }
      await sleep(5);
    }
  }
}
