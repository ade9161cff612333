// mosquitto_pub and mosquitto_sub as a client library.

import { equal } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { runTool } from '../tool.ts';
import { messageOf, type Library, type Message } from './clients.ts';
import { Inbox } from './inbox.ts';
import type { Trial } from './rule.ts';

export function mosquittoClient(folder: string): Library {
  return {
    async publish(trial, { topic, payload, qos, retain, responseTopic }) {
      const flags = [...target(trial), '-t', topic, '-m', payload, '-q', String(qos)];
      if (retain) flags.push('-r');
      if (responseTopic !== '') flags.push('-D', 'publish', 'response-topic', responseTopic);
      const { code, stderr } = await runTool(path.join(folder, 'mosquitto_pub'), flags, { limitMs: 15_000 });
      equal(`${code} ${stderr}`, '0 ');
    },

    async subscribe(trial, { filter, qos, session, willTopic }) {
      const flags = [...target(trial), '-t', filter, '-q', String(qos), '-d', '-F', 'message|%t|%p|%q|%r|%R'];
      if (session !== '') flags.push('-c', '-i', session);
      if (willTopic !== '') flags.push('--will-topic', willTopic, '--will-payload', 'gone', '--will-qos', '1');
      // Only the debug output reports SUBACK, and the program does not flush it.
      const child = spawn('stdbuf', ['-oL', path.join(folder, 'mosquitto_sub'), ...flags], {
        stdio: ['ignore', 'pipe', 'ignore'],
      });
      const exited = once(child, 'exit');
      const [inbox, subscribed] = [new Inbox<Message>(), new Inbox<true>()];
      createInterface({ input: child.stdout }).on('line', (line) => {
        if (line.startsWith('Subscribed')) subscribed.put(true);
        if (line.startsWith('message|')) inbox.put(messageOf(line.split('|').slice(1)));
      });
      const program = trial.use({ [Symbol.dispose]: () => void child.kill('SIGKILL') });
      await subscribed.take('SUBACK');
      const leave = async (): Promise<void> => {
        child.kill('SIGTERM');
        await exited;
      };
      return { ...program, inbox, leave };
    },
  };
}

function target(trial: Trial): string[] {
  return ['-h', '127.0.0.1', '-p', String(trial.nextPort()), '-V', trial.version === 5 ? 'mqttv5' : 'mqttv311'];
}
