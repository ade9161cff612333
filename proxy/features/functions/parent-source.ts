// The operator that started this runner as its child (operator/features/functions/child-runner.ts). The messages of the
// push protocol go over the IPC channel, which needs neither a port nor a token. When the channel closes, the parent
// has ended.

import type { FromRunner, ToRunner } from '#proxy/common/contract/runner-child.ts';
import { logTo, type Log } from '#proxy/common/process/log.ts';
import type { UnitSource } from '#proxy/runtime/sources/source.ts';
import { StreamConversation, type ProxySelf } from '#proxy/runtime/sources/stream-conversation.ts';

export interface ParentOptions {
  /** Where proxies reach this runner. */
  readonly host: string;
  readonly port: number;
  readonly self: ProxySelf;
  readonly log: Log;
  readonly orphaned: () => void;
}

/** A failure means that the channel has closed, which `disconnect` reports. */
const send = (message: FromRunner): void => void process.send?.(message, undefined, {}, () => {});

/** Lines appear in the parent's log, with its level and format. */
export const parentLog: Log = logTo((level, { err, ...fields }, message) => {
  send({ type: 'log', level, fields: err instanceof Error ? { ...fields, err: err.stack } : fields, message });
});

export function parentSource({ host, port, self, log, orphaned }: ParentOptions): UnitSource {
  return {
    start(sink) {
      const conversation = new StreamConversation(sink, self, log);
      let session = 0;
      const connect = (): void => {
        conversation.disconnected();
        send({
          type: 'connect',
          session: ++session,
          host: ['', '0.0.0.0', '::', 'localhost'].includes(host) ? '127.0.0.1' : host,
          port,
        });
        conversation.connected({ send, fail: connect, goodbye: connect, welcomed() {}, acknowledged() {} });
      };
      process.on('message', (sent: ToRunner) => {
        if (sent.session === session) conversation.receive(sent.message);
      });
      process.on('disconnect', orphaned);
      if (process.connected) connect();
      else orphaned();
      return Promise.resolve();
    },
    [Symbol.asyncDispose]() {
      if (process.connected) process.disconnect?.();
      return Promise.resolve();
    },
  };
}
