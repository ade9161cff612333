// Eclipse Paho's Java clients as a client library. One JVM runs all of them; PahoClients.java describes its commands.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { messageOf, type Library, type Message } from './clients.ts';
import { Inbox } from './inbox.ts';

export async function startPaho(jars: string): Promise<Library & Disposable> {
  const source = path.join(import.meta.dirname, 'PahoClients.java');
  const flags = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-cp', path.join(jars, '*'), source];
  const child = spawn('java', flags, { stdio: ['pipe', 'pipe', 'inherit'] });
  const lines = createInterface({ input: child.stdout });
  await Promise.race([once(lines, 'line'), once(child, 'exit')]);
  if (child.exitCode !== null) throw new Error(`PahoClients.java ended with ${child.exitCode}`);

  const clients: { readonly outcomes: Inbox<string>; readonly inbox: Inbox<Message> }[] = [];
  lines.on('line', (line) => {
    const [id, kind, ...fields] = line.split('|');
    if (kind === 'done') clients[Number(id)]?.outcomes.put(fields.join('|'));
    else clients[Number(id)]?.inbox.put(messageOf(fields));
  });
  const newClient = () => {
    const [outcomes, inbox] = [new Inbox<string>(), new Inbox<Message>()];
    const id = clients.push({ outcomes, inbox }) - 1;
    const send = (...fields: readonly (string | number)[]): void =>
      void child.stdin.write(`${id}|${fields.join('|')}\n`);
    const run = async (...fields: readonly (string | number)[]): Promise<void> => {
      send(...fields);
      const error = await outcomes.take(`the end of ${fields[0]}`);
      if (error !== '') throw new Error(error);
    };
    return { inbox, send, run };
  };

  return {
    publish: (trial, { topic, payload, qos, retain, responseTopic }) =>
      newClient().run('publish', trial.version, trial.nextPort(), topic, payload, qos, Number(retain), responseTopic),
    async subscribe(trial, { filter, qos, session, willTopic }) {
      const { inbox, send, run } = newClient();
      await run('subscribe', trial.version, trial.nextPort(), filter, qos, session, willTopic);
      return { inbox, leave: () => run('leave'), [Symbol.dispose]: () => send('cut') };
    },
    [Symbol.dispose]: () => void child.stdin.end(),
  };
}
