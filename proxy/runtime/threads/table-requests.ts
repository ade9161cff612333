// A data thread's requests for the tables of shared data. Only the main thread can give all threads the same memory.

import type { TableRequest } from '#proxy/common/contract/reports/shared-data.ts';
import type { FromThread } from './thread-messages.ts';

export class TableRequests {
  private readonly send: (message: FromThread) => void;
  private readonly waiting = new Map<number, PromiseWithResolvers<SharedArrayBuffer>>();
  private lastId = 0;

  constructor(send: (message: FromThread) => void) {
    this.send = send;
  }

  open(request: TableRequest): Promise<SharedArrayBuffer> {
    const answer = Promise.withResolvers<SharedArrayBuffer>();
    this.waiting.set(++this.lastId, answer);
    this.send({ type: 'openTable', id: this.lastId, request });
    return answer.promise;
  }

  take(id: number, table: SharedArrayBuffer | string): void {
    if (typeof table === 'string') this.waiting.get(id)?.reject(new Error(table));
    else this.waiting.get(id)?.resolve(table);
    this.waiting.delete(id);
  }
}
